package config

// retiredSettings are those of earlier releases that have no effect. They are still accepted,
// with their help as a warning, so that a node starts with the configuration that it had.
func retiredSettings() []setting {
	return []setting{
		{key: "http.origins", kind: kindList, help: "web pages of other origins cannot use this node. " +
			"Serve the page and the API from one origin, through a reverse proxy, and remove the setting"},
	}
}

// acceptedSettings are all that a file, a variable or a flag may name.
func acceptedSettings() []setting { return append(settings(), retiredSettings()...) }
