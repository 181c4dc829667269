//! The Python module, installed from a wheel. Its tests are in `harness/python/tests`.

use danso_testing::require;

use crate::harness::{project, shell, turn};
use crate::package::{INSTALLERS, forwarding_packages, has_installers};
use crate::tutorial::blocks;

#[test]
fn the_module_of_the_wheel_passes_its_tests() {
    require!(has_installers(), "{INSTALLERS}");
    let dir = tempfile::tempdir().unwrap();
    forwarding_packages(dir.path());
    // The environment is not activated, so the module has to find its binary without PATH.
    let script = format!(
        "unset DANSO_BIN DANSO_SEED
        python3 -m venv --without-pip venv
        pip=$(python3 -c 'import pip; print(pip.__path__[0])')
        venv/bin/python $pip install --quiet --no-index packages/*.whl
        test -f venv/lib/python3*/site-packages/danso/py.typed
        cp -r {} tests
        venv/bin/python -W error -m unittest discover tests",
        project().join("harness/python/tests").display()
    );
    let _turn = turn();
    let ran = shell(dir.path(), &script);
    assert!(!ran.exits(0).says("\nOK").err.contains("Ran 0 tests"));
}

#[test]
#[ignore = "nightly"]
fn the_documented_tests_pass_in_pytest_and_failures_show_the_anomaly() {
    require!(has_installers(), "{INSTALLERS}");
    let has_pytest = shell(&project(), "python3 -c 'import pytest'").code == Some(0);
    require!(has_pytest, "pytest: python3 -m pip install pytest");
    let dir = tempfile::tempdir().unwrap();
    forwarding_packages(dir.path());
    let pages = ["docs/guides/python.md", "docs/reference/python-module.md"];
    let page = pages.map(|it| std::fs::read_to_string(project().join(it)).unwrap()).concat();
    let examples = blocks(&page).into_iter().filter(|(language, _)| *language == "python");
    let examples: Vec<_> = examples.map(|(_, code)| code).collect();
    std::fs::write(dir.path().join("test_page.py"), examples.join("\n\n")).unwrap();
    let install = "python3 -m pip install --quiet --no-index --target site packages/*.whl";
    shell(dir.path(), &format!("{install}; $DANSO new app seats")).exits(0);
    let pytest = |file| shell(dir.path(), &format!("PYTHONPATH=site python3 -m pytest {file}"));
    let _turn = turn();
    pytest("test_page.py").exits(0).says("5 passed");

    for assertion in ["result.assert_valid()", "assert result", "assert result.verdict == 'valid'"]
    {
        let test = format!(
            "import danso\ndef test():\n    \
             result = danso.check([dict(op='read', result=7, start=1, end=2)], 'register')\n    \
             {assertion}\n"
        );
        std::fs::write(dir.path().join("test_fails.py"), test).unwrap();
        pytest("test_fails.py").exits(1).says("\nanomaly  ").says("/report.html");
    }
}
