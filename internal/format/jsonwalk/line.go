package jsonwalk

// SplitLine returns the JSON value of a pushed line, and the JSON object of its metadata, or nil. An
// example is ["paid",{"trace_id":"4bf92f35"}]. Data of any other form is a line without metadata.
func SplitLine(data []byte) (line, metadata []byte) {
	if len(data) == 0 || data[0] != '[' {
		return data, nil
	}
	line, metadata, ok := Pair(data)
	if !ok || (line[0] != '"' && line[0] != '{') || metadata[0] != '{' {
		return data, nil
	}
	return line, metadata
}
