//! [`ClientClass`]: the file of a client that is a Python class, for messages that name its lines.

use std::path::Path;

use danso_adapters::client::PYTHON;
use danso_vocab::Plan;

pub(super) struct ClientClass {
    name: String,
    text: String,
}

impl ClientClass {
    /// `None` for other clients. If the file cannot be read, the start of the client reports that.
    pub(super) fn read(plan: &Plan) -> Option<ClientClass> {
        let options = &plan.target.options;
        let client = options.get("client")?;
        if client.get("kind")?.str()? != PYTHON {
            return None;
        }
        let dir = options.get("dir")?.str()?;
        let path = Path::new(dir).join(client.get("file")?.str()?.replace("{dir}", dir));
        let text = String::from_utf8_lossy(&std::fs::read(&path).ok()?).into_owned();
        Some(ClientClass { name: path.file_name()?.to_string_lossy().into_owned(), text })
    }

    /// `client.py:12`, if the file has one method for this operation.
    pub(super) fn place_of_method(&self, f: &str) -> Option<String> {
        let start = format!("def {}(self", f.replace('-', "_"));
        let mut lines = (1..)
            .zip(self.text.lines())
            .filter(|(_, line)| line.trim_start().trim_start_matches("async ").starts_with(&start));
        let (number, _) = lines.next()?;
        lines.next().is_none().then(|| format!("{}:{number}", self.name))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_method_is_named_if_there_is_one() {
        let text = "def get(url): ...\nclass A:\n  async def get(self): ...\n  def add_one(self): ...\n  \
                    def put(self): ...\nclass B:\n  def put(self): ...";
        let class = ClientClass { name: "c.py".to_owned(), text: text.to_owned() };
        let places = ["get", "add-one", "put", "add"].map(|f| class.place_of_method(f));
        assert_eq!(places, [Some("c.py:3".to_owned()), Some("c.py:4".to_owned()), None, None]);
    }
}
