//! Client `python`: a class with one method for each operation. Each worker has an instance, in a
//! program that uses the protocol of [`command`](super::command).
//!
//! | what happens | outcome |
//! | --- | --- |
//! | the method returns | `ok` |
//! | it raises an exception that the class lists in `fails` | `fail` |
//! | it raises another one, hangs or exits, or its result has no JSON form | `info` |
//! | the constructor fails or hangs, or the method cannot take the arguments | `fail`; before the load, an error |

mod instance;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use danso_engine::target::Client;
use danso_vocab::Value;
use schemars::JsonSchema;
use serde::Deserialize;

use self::instance::InstanceClient;
use super::command::{CommandConfig, Shared};
use super::{ClientKind, ClientProtocol, PYTHON};
use crate::cluster_view::ClusterView;
use crate::setting::Text;
use crate::{ConfigError, Settings, config, python};

/// The registry's row.
pub(super) const KIND: ClientKind = ClientKind {
    name: PYTHON,
    about: "a Python class with one method for each operation",
    build: |table, settings| Ok(Arc::new(ClientClass::new(table, settings)?)),
    schema: PythonConfig::json_schema,
};

/// The paths and the contents of files of the Python module.
macro_rules! files {
    ($($path:literal)*) => {
        &[$(($path, include_str!(concat!("../../../../harness/python/danso/", $path, ".py")))),*]
    };
}

/// The modules that serve a class.
const DRIVER: &[(&str, &str)] = files! {
    "_client" "_client_calls" "_client_loop" "_driver/__init__" "_driver/errors" "_driver/loading"
    "_driver/methods" "_errors" "_values"
};
/// The files that make them a program.
const PACKAGE: &[(&str, &str)] = &[("__init__", "pass"), ("server", "from ._client import main")];

/// The maximum number of bytes of a result, which may have all effects of a saga's service.
const MAX_RESPONSE: u64 = 64 << 20;

/// `[client]` of kind `python`.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct PythonConfig {
    /// The Python file with the class, and the name of the class if the file has several.
    #[schemars(extend("examples" = ["client.py", "shop.py:Client"]))]
    file: String,
    /// Variables to add to the environment of the class.
    #[serde(default)]
    #[schemars(extend("examples" = [{ "MODE": "fast" }]))]
    env: BTreeMap<String, Text>,
    /// The port in the address that the constructor receives. The default is the first port of the
    /// node.
    #[schemars(extend("examples" = [8080]))]
    port: Option<u16>,
}

struct ClientClass {
    programs: Arc<Shared>,
    file: PathBuf,
}

impl ClientClass {
    fn new(table: &Value, settings: &Settings) -> Result<ClientClass, ConfigError> {
        let PythonConfig { file, env, port } = config::parse(table)?;
        let (file, name) = python::split_class(&file).ok_or_else(|| {
            let why = format!("`{file}` is not a Python file: write client.py or client.py:Class");
            ConfigError::new(why).at("file")
        })?;
        let mut command = vec![python::interpreter().to_string_lossy().into_owned()];
        command.extend(python::ARGUMENTS.map(str::to_owned));
        let mut programs =
            Shared::new(&CommandConfig { command, env, port, shared: false }, settings)?;
        let file = programs.dir.join(file.strip_prefix("{dir}/").unwrap_or(file));
        programs.max_response = MAX_RESPONSE;
        programs.literal_env = python::environment(&[DRIVER, PACKAGE].concat());
        programs.literal_env.push(("DANSO_CLIENT".into(), format!("{}:{name}", file.display())));
        Ok(ClientClass { programs: Arc::new(programs), file })
    }
}

impl ClientProtocol for ClientClass {
    fn is_program(&self) -> bool {
        true
    }

    fn supported_ops(&self) -> Option<Vec<String>> {
        None
    }

    fn fits(&self) -> Result<(), String> {
        if !self.file.is_file() {
            let file = self.file.display();
            return Err(format!("client.file: {file} is not a file; correct the path"));
        }
        self.programs.find_program().map_err(|_| {
            format!("the client needs {}; {}", python::interpreter().display(), python::INSTALL)
        })
    }

    fn client(&self, cluster: ClusterView) -> Box<dyn Client> {
        Box::new(InstanceClient::new(self.programs.clone(), cluster))
    }
}
