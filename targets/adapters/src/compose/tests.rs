//! Tests of the translation, which need neither Compose nor images.

use std::path::Path;

use serde_json::json;

use super::*;

/// Translates a project with these keys in `[target]`. The image `server` has a port and a volume,
/// and `checked` also has a health check.
fn translated(project: &Json, mut target: Json) -> Result<Translation, ConfigError> {
    target["file"] = "compose.json".into();
    let settings = json::from_str(&target.to_string()).unwrap().map().unwrap().clone();
    let (table, common) = config::split(&settings)?;
    let project = Project::parse(&project.to_string(), Path::new(env!("CARGO_MANIFEST_DIR")))?;
    let inspect = |image: &str| {
        let server = danso_images::Config {
            cmd: vec!["serve".into()],
            ports: vec![80],
            volumes: vec!["/var/lib/db".into()],
            ..Default::default()
        };
        match image {
            "server" => Ok(server),
            "checked" => Ok(danso_images::Config { healthcheck: vec!["true".into()], ..server }),
            _ => Ok(danso_images::Config::default()),
        }
    };
    translation(&project, &table, &common, &inspect)
}

/// The role for a single service `web` with these changes.
fn changed(service: Json, mut own: Json) -> Result<Json, ConfigError> {
    own["job"] = false.into();
    let project = json!({ "name": "shop", "services": { "web": service } });
    let mut all = translated(&project, json!({ "services": { "web": own } }))?;
    Ok(all.roles.remove(0).into())
}

fn role(service: Json) -> Json {
    changed(service, json!({})).unwrap()
}

fn source(name: &str) -> String {
    format!("{}/{name}", env!("CARGO_MANIFEST_DIR"))
}

#[test]
fn a_service_becomes_a_role() {
    let web = role(json!({
        "build": { "context": "." },
        "command": ["serve"],
        "entrypoint": null,
        "environment": { "A": "1", "EMPTY": "", "UNSET": null },
        "working_dir": "/app",
        "user": "1:2",
        "hostname": "front",
        "container_name": "shop",
        "networks": { "default": { "aliases": ["www", "web"] }, "back": null },
        "ports": [
            { "target": 80, "published": "8080-8081", "host_ip": "127.0.0.1" },
            { "target": 80, "published": "8080", "host_ip": "::1" },
            { "target": 81, "published": "0" },
            { "target": 53, "published": "53", "protocol": "udp" },
        ],
        "expose": ["80", "81-82/tcp", "83/udp"],
        "deploy": { "replicas": 2, "placement": {}, "resources": { "limits": { "cpus": 0.5 } } },
        "restart": "on-failure:3",
        "stop_signal": "2",
        "stop_grace_period": "1m30s",
        "healthcheck": { "test": ["CMD-SHELL", "test $$A"], "start_period": "1.5s" },
        "volumes": [
            { "type": "bind", "source": "src", "target": "/app", "read_only": true },
            { "type": "volume", "target": "/var/cache", "volume": {} },
            { "type": "tmpfs", "target": "/scratch" },
        ],
        "tmpfs": ["/run:size=1m"],
        "labels": { "a": "b" },
        "privileged": false,
        "x-note": 1,
    }));
    let wanted = json!({
        "name": "web",
        "nodes": 2,
        "image": "shop-web",
        "args": ["serve"],
        "env": { "A": "1", "EMPTY": "" },
        "unset-env": ["UNSET"],
        "workdir": "/app",
        "user": "1:2",
        "hostname": "front",
        "aliases": ["shop", "www"],
        "ports": [80, 81, 82],
        "publish": [[8080, 80]],
        "restart": "always",
        "stop": { "signal": "SIGINT", "grace": "90000ms" },
        "healthcheck": ["/bin/sh", "-c", "test $A"],
        "ready-timeout": "91500ms",
        "mounts": { "/app": source("src") },
        "volumes": { "/var/cache": "volume-var-cache" },
        "tmpfs": ["/run", "/scratch"],
    });
    assert_eq!(web, wanted);
}

#[test]
fn too_many_nodes_are_rejected_before_any_service_is_translated() {
    let project = |count: usize, service: Json| {
        let services: Table = (0..count).map(|i| (format!("s{i}"), service.clone())).collect();
        translated(&json!({ "name": "shop", "services": services }), json!({}))
    };
    assert_eq!(project(100, json!({ "image": "server" })).unwrap().roles.len(), 100);
    let error = project(1000, json!({ "privileged": true })).unwrap_err();
    assert!(error.why.contains("has 1000 nodes"), "{}", error.why);
}

#[test]
fn an_entry_point_replaces_the_whole_command() {
    let program = |service: Json, own: Json| {
        let role = changed(service, own).unwrap();
        json!([role["command"], role["args"]])
    };
    let both = || json!({ "entrypoint": ["e"], "command": ["c"] });
    assert_eq!(program(json!({}), json!({})), json!([null, null]));
    assert_eq!(program(json!({ "command": [] }), json!({})), json!([null, []]));
    assert_eq!(program(json!({ "entrypoint": ["e"] }), json!({})), json!([["e"], null]));
    assert_eq!(program(both(), json!({})), json!([["e", "c"], null]));
    assert_eq!(program(both(), json!({ "args": ["{ip}"] })), json!([["e", "{ip}"], null]));
    assert_eq!(program(both(), json!({ "command": ["x"] })), json!([["x"], null]));
    assert_eq!(program(json!({}), json!({ "args": ["a"] })), json!([null, ["a"]]));
    assert!(changed(json!({ "entrypoint": [] }), json!({})).is_err());
}

#[test]
fn braces_and_dollars_reach_the_program_unchanged() {
    let web = role(json!({ "command": ["awk '{print}' $${HOME} $$$$ {ip}"] }));
    let template = crate::template::Template::new(web["args"][0].as_str().unwrap(), &|_| Ok(()));
    let text = template.unwrap().fill(None, &|name| Err(name.to_owned()));
    assert_eq!(text.unwrap(), "awk '{print}' ${HOME} $$ {ip}");
}

#[test]
fn only_a_port_that_is_certain_is_probed() {
    for (service, is_probed) in [
        (json!({ "image": "server" }), true),
        (json!({ "image": "server", "command": ["work"] }), false),
        (json!({ "image": "server", "command": ["serve"], "expose": ["81"] }), true),
        (json!({ "image": "server", "expose": ["80", "5005"] }), false),
        (json!({ "image": "server", "healthcheck": { "disable": true } }), false),
        (json!({ "image": "checked" }), false),
        (json!({ "image": "plain" }), false),
    ] {
        assert_eq!(role(service.clone())["ready"] == "tcp {addr}", is_probed, "{service}");
    }
    assert_eq!(role(json!({ "image": "checked" }))["ports"], json!([80]));
}

#[test]
fn an_awaited_service_is_a_job() {
    let after = |condition: &str| json!({ "condition": condition });
    let project = json!({ "services": {
        "db": { "image": "server" },
        "admin": { "privileged": true },
        "migrate": { "image": "m", "restart": "always", "depends_on": { "db": after("service_healthy") } },
        "seed": {},
        "web": {
            "image": "server",
            "links": ["db:database"],
            "depends_on": {
                "admin": after("service_started"),
                "migrate": after("service_completed_successfully"),
            },
        },
    } });
    let services = json!({ "admin": { "nodes": 0 }, "seed": { "job": true } });
    let Translation { roles, jobs, .. } =
        translated(&project, json!({ "services": services })).unwrap();
    let migrate = json!({ "name": "migrate", "image": "m", "depends-on": ["db"] });
    assert_eq!((Json::from(jobs[0].clone()), jobs.len(), roles.len()), (migrate, 2, 2));
    assert_eq!(roles[0]["aliases"], json!(["database"]));
    assert_eq!(roles[1]["depends-on"], json!(["migrate"]));
    let error = ConfigError::new("x").at("env").at("1").at("role").at("target");
    assert_eq!(at_service(error, &roles, &jobs).at, ["services", "web", "env"]);
}

#[test]
fn the_test_file_takes_precedence() {
    let service = json!({
        "cap_add": ["NET_ADMIN"],
        "environment": { "A": "1", "B": "2" },
        "volumes": [{ "type": "bind", "source": "missing", "target": "/data" }],
    });
    let own = json!({
        "ignore": ["cap_add"],
        "image": "web.tar",
        "nodes": 3,
        "env": { "B": "{ip}" },
        "volumes": { "/data": "data" },
    });
    let web = changed(service, own).unwrap();
    assert_eq!(web["env"], json!({ "A": "1", "B": "{ip}" }));
    assert_eq!(json!([web["image"], web["nodes"], web["mounts"]]), json!(["web.tar", 3, null]));
    let project = json!({ "services": { "web": { "restart": "always" } } });
    let roles = translated(&project, json!({ "restart": "no" })).unwrap().roles;
    assert!(!roles[0].contains_key("restart"));
}

#[test]
fn a_writable_bind_mount_is_also_a_volume() {
    let bind = |target: &str, read_only: bool| json!({ "type": "bind", "source": "src", "target": target, "read_only": read_only });
    let volumes = [bind("/var/lib/db", false), bind("/var/lib db", false), bind("/conf", true)];
    let web = changed(json!({ "image": "server", "volumes": volumes }), json!({})).unwrap();
    let wanted = json!({ "/var/lib/db": "mount-var-lib-db", "/var/lib db": "mount-var-lib-db-2" });
    assert_eq!(web["volumes"], wanted);
    assert_eq!(web["mounts"]["/var/lib/db"], json!(source("src")));
}

#[test]
fn secrets_and_configs_are_mounted() {
    let project = json!({
        "services": { "web": {
            "image": "server",
            "secrets": [{ "source": "key" }],
            "configs": [{ "source": "ini" }],
        } },
        "secrets": { "key": { "file": "Cargo.toml" } },
        "configs": { "ini": { "file": source("Cargo.toml") } },
    });
    let wanted = json!({ "/run/secrets/key": source("Cargo.toml"), "/ini": source("Cargo.toml") });
    assert_eq!(translated(&project, json!({})).unwrap().roles[0]["mounts"], wanted);
}

#[test]
fn what_is_rejected_has_its_service_key_and_reason() {
    let mount =
        |kind: &str, source: &str| json!([{ "type": kind, "source": source, "target": "/x" }]);
    let gpu = json!({ "resources": { "reservations": { "devices": [{}] } } });
    for (web, key, reason) in [
        (json!({ "privileged": true }), "privileged", "capabilities"),
        (json!({ "network_mode": "host" }), "network_mode", "own address"),
        (json!({ "new_key": 1 }), "new_key", "does not know"),
        (json!({ "deploy": gpu }), "deploy.resources.reservations.devices", "no devices"),
        (
            json!({ "networks": { "a": { "ipv4_address": "x" } } }),
            "networks.a.ipv4_address",
            "assigns",
        ),
        (json!({ "volumes": mount("bind", "engine.sock") }), "volumes", "sockets"),
        (json!({ "volumes": mount("bind", "missing") }), "volumes", "No such file"),
        (json!({ "volumes": mount("volume", "outer") }), "volumes", "driver"),
        (json!({ "cap_add": ["CHOWN", "NET_ADMIN"] }), "cap_add", "capabilities"),
        (json!({ "devices": ["/dev/fuse"] }), "devices", "no devices"),
        (json!({ "pid": "host" }), "pid", "namespaces"),
        (json!({ "extra_hosts": ["a=10.0.0.1"] }), "extra_hosts", "only each other"),
        (json!({ "volumes": mount("image", "x") }), "volumes", "type `image`"),
        (json!({ "secrets": [{ "source": "key" }] }), "secrets", "no `file`"),
    ] {
        let project = json!({
            "services": { "web": web },
            "volumes": { "outer": { "driver": "nfs" } },
            "secrets": { "key": { "environment": "KEY" } },
        });
        let error = translated(&project, json!({})).unwrap_err().to_string();
        assert!(error.starts_with(&format!("services.web: service `web`: `{key}` ")), "{error}");
        assert!(error.contains(reason), "{error}");
    }
}

#[test]
fn mistakes_in_the_test_file_are_named() {
    let project = json!({ "services": { "web": { "scale": 2 } } });
    let sizes = |nodes: u16| json!({ "role": [{ "name": "web", "nodes": nodes }] });
    assert!(translated(&project, sizes(2)).is_ok());
    for (target, wanted) in [
        (sizes(3), "role: the Compose file has other services"),
        (json!({ "servces": {} }), "did you mean `services`?"),
        (json!({ "services": { "wbe": {} } }), "services.wbe: "),
        (json!({ "services": { "web": { "raedy": "" } } }), "did you mean `ready`?"),
        (json!({ "services": { "web": { "nodes": 0 } } }), "no service that keeps running"),
        (json!({ "services": { "web": { "job": true } } }), "a job runs once"),
    ] {
        let error = translated(&project, target).unwrap_err().to_string();
        assert!(error.contains(wanted), "{error}");
    }
}

#[test]
fn a_service_that_may_exit_needs_the_key_job() {
    for (web, is_certain) in [
        (json!({ "image": "server" }), true),
        (json!({ "image": "server", "command": ["serve", "--sync"] }), true),
        (json!({ "image": "server", "command": ["--sync"] }), true),
        (json!({ "expose": ["80"] }), true),
        (json!({ "healthcheck": { "test": ["CMD", "true"] } }), true),
        (json!({ "restart": "unless-stopped" }), true),
        (json!({ "scale": 2 }), true),
        (json!({}), false),
        (json!({ "restart": "on-failure" }), false),
        (json!({ "healthcheck": { "disable": true } }), false),
        (json!({ "image": "checked", "command": ["serve", "migrate"] }), false),
        (json!({ "image": "server", "entrypoint": ["seed"] }), false),
    ] {
        let project = json!({ "services": { "web": web } });
        let error = translated(&project, json!({})).err();
        assert_eq!(error.is_none(), is_certain, "{web}: {error:?}");
        assert!(error.is_none_or(|error| error.why.contains("write job = true")), "{web}");
        translated(&project, json!({ "services": { "web": { "job": false } } })).unwrap();
    }
}

#[test]
fn a_name_leads_to_the_same_services_as_in_docker() {
    let aliases = |mut services: Json| {
        for service in services.as_object_mut().unwrap().values_mut() {
            service["image"] = "server".into();
        }
        let project = json!({ "name": "shop", "services": services });
        let all = translated(&project, json!({})).map_err(|error| error.why)?;
        Ok::<_, String>(all.roles[0].get("aliases").cloned().unwrap_or_default())
    };
    let on = |network: &str| json!({ "networks": { network: { "aliases": ["db"] } } });
    assert_eq!(aliases(json!({ "a": on("x"), "b": on("x") })), Ok(json!(["db", "shop-a-1"])));
    assert_eq!(aliases(json!({ "3ds": {} })), Ok(json!(["3ds", "shop-3ds-1"])));
    assert_eq!(aliases(json!({ "a": { "scale": 2 }, "a-1": {}, "n4": {} })), Ok(Json::Null));
    for (services, wanted) in [
        (json!({ "a": on("x"), "b": on("y") }), "`db` also names `b`"),
        (json!({ "a": on("x"), "db": { "networks": { "y": null } } }), "`db` also names `a`"),
        (json!({ "a": {}, "b": { "links": ["a:db"] }, "db": {} }), "`db` also names `a`"),
        (json!({ "a": {}, "n1": {} }), "host name `n1`"),
        (json!({ "n2": {} }), "host name `n2`"),
        (json!({ "a": {}, "b": { "hostname": "a-1" } }), "host name `a-1`"),
    ] {
        let why = aliases(services).unwrap_err();
        assert!(why.contains(wanted), "{why}");
    }
}

/// A server that mounts `source` at `/x`, in the short syntax.
fn mounting(kind: &str, source: &str) -> Json {
    let mount = json!({ "type": kind, "source": source, "target": "/x", "bind": {} });
    json!({ "image": "server", "volumes": [mount] })
}

#[test]
fn what_another_container_would_see_is_shared() {
    let shared = |a: Json, b: Json, own: Json| {
        let project = json!({ "services": { "a": a, "b": b } });
        let all = translated(&project, json!({ "services": own })).unwrap();
        assert_eq!(all.warnings.iter().any(|it| it.contains("is shared")), !all.shared.is_empty());
        let parts = all.shared.iter().flat_map(|mount| {
            mount.parts.iter().map(|part| format!("{}:{}", mount.service, part.display()))
        });
        parts.collect::<Vec<_>>().join(" ")
    };
    let (bind, volume) = (|path| mounting("bind", path), |name| mounting("volume", name));
    let with = |mut service: Json, key: &str, value: Json| {
        service[key] = value;
        service
    };
    let mut read_only = bind("src");
    read_only["volumes"][0]["read_only"] = true.into();
    let after_a = json!({ "a": { "condition": "service_completed_successfully" } });
    for (a, b, wanted) in [
        (bind("src"), bind("src/../src"), "a:/x b:/x"),
        (bind("src"), bind("src/compose"), "a:/x/compose b:/x"),
        (bind("src/compose.rs"), bind("src/compose"), ""),
        (bind("missing"), bind("missing"), "a:/x b:/x"),
        (with(bind("Cargo.toml"), "scale", 2.into()), bind("src"), "a:/x"),
        (bind("src"), read_only.clone(), "a:/x"),
        (read_only.clone(), read_only, ""),
        (volume("v"), volume("v"), "a:/x b:/x"),
        (with(volume("v"), "scale", 2.into()), volume("w"), "a:/x"),
        (volume("v"), with(volume("v"), "depends_on", after_a), "a:/x"),
    ] {
        assert_eq!(shared(a.clone(), b.clone(), json!({})), wanted, "{a} {b}");
    }
    assert_eq!(shared(bind("src"), bind("src"), json!({ "a": { "mounts": { "/x": "src" } } })), "");
}

#[test]
fn a_missing_folder_is_a_new_volume() {
    let mut service = mounting("bind", "missing");
    assert_eq!(role(service.clone())["volumes"], json!({ "/x": "mount-x" }));
    let project = json!({ "services": { "web": { "image": "server" }, "prepare": service } });
    let all = translated(&project, json!({ "services": { "prepare": { "job": true } } })).unwrap();
    assert_eq!(all.jobs[0]["tmpfs"], json!(["/x"]));
    assert!(all.warnings[0].contains("missing does not exist"));
    service["volumes"][0]["bind"]["create_host_path"] = false.into();
    let mut file = mounting("bind", "missing.conf");
    file["volumes"][0]["target"] = "/app.conf".into();
    for service in [service, file] {
        assert!(changed(service, json!({})).unwrap_err().why.contains("No such file"));
    }
}

#[test]
fn all_problems_are_reported_at_once() {
    let project = json!({ "services": {
        "a": { "privileged": true, "pid": "host" },
        "b": mounting("bind", "engine.sock"),
        "c": { "image": "server", "cap_add": ["CAP_CHOWN", "setuid"] },
        "n1": { "image": "server" },
    } });
    let why =
        translated(&project, json!({ "services": { "b": { "job": true } } })).unwrap_err().why;
    let wanted = ["`pid`", "`privileged`", "job = true", "write tmpfs", "host name `n1`"];
    assert_eq!(why.lines().count(), wanted.len(), "{why}");
    assert!(why.lines().zip(wanted).all(|(line, part)| line.contains(part)), "{why}");
}

#[test]
fn a_job_is_guessed_from_its_name_or_last_command() {
    for (name, command, is_job) in [
        ("db-init", "sh run.sh", true),
        ("schema", "wait db && python manage.py migrate", true),
        ("topics", "/scripts/create-topics.sh", true),
        ("worker", "python manage.py migrate && celery worker", false),
        ("etcd1", "etcd --initial-cluster a --bootstrap", false),
    ] {
        let service = serde_json::from_value(json!({ "command": [command] })).unwrap();
        assert_eq!(outline::looks_like_job(name, &service), is_job, "{name}");
    }
}

#[test]
fn external_volumes_and_networks_cause_warnings() {
    let (mut web, outer) = (mounting("volume", "outer"), json!({ "outer": { "external": true } }));
    web["networks"] = json!({ "outer": null });
    let project = json!({ "services": { "web": web }, "volumes": outer, "networks": outer });
    let warnings = translated(&project, json!({})).unwrap().warnings;
    assert!(warnings[0].starts_with("the network `outer` is external"), "{warnings:?}");
    assert!(warnings[1].starts_with("the volume `outer` is external"), "{warnings:?}");
}
