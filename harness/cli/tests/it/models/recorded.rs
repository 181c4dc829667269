//! A model receives values as a file has them.

use super::check_with;

const CELL: &str = "
class Cell:
    def __init__(self):
        self.value = 5

    def set(self, value):
        old, self.value = self.value, value
        return old

    def double(self, value):
        return value * 2
";

#[test]
fn null_and_large_integers_stay_what_they_are() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("cell.py"), CELL).unwrap();
    let model = format!("{}/cell.py:Cell", dir.path().display());
    let steps = [
        "set null -> 5",
        "set 1 -> null",
        "double 18446744073709551616 -> 36893488147419103232",
        r#"double "18446744073709551617" -> "1844674407370955161718446744073709551617""#,
    ];
    check_with(&model, &steps, &[]).exits(0);
    check_with(&model, &["set null -> 5", "set 1 -> 5"], &[]).exits(1);
}
