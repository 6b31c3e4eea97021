package columns

import "bytes"

// Form is a reserved label for Batch.Field. Its column has FormOf of each event's data, which tells
// a query whether the data can hold anything that the query needs.
const Form = "!form"

// The forms of an event's data.
const (
	FormObject = "{"        // a JSON object that is no FormRecord
	FormRecord = `{"body":` // a JSON object that starts as an OTLP record does, and so may have a level
	FormArray  = "["        // an array, which may be a pushed line with its structured metadata
	FormOther  = ""         // any other value, or none
)

// FormOf returns the form of an event's data. The result is a prefix of the data.
func FormOf(data []byte) []byte {
	switch {
	case bytes.HasPrefix(data, []byte(FormRecord)):
		return data[:len(FormRecord)]
	case len(data) > 0 && (data[0] == '{' || data[0] == '['):
		return data[:1]
	}
	return nil
}
