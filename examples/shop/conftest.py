pytest_plugins = ["dunlindb.pytest_plugin"]
