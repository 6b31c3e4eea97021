package storage

import (
	"errors"
	"reflect"
	"testing"
)

// Pebble panics after its Close, so each method of a part has to pass the engine's gate, or touch no store.
func TestPartsRefuseCallsAfterClose(t *testing.T) {
	e := openTest(t)
	succeed(t, e.Format.KeepSynopses(nil))
	succeed(t, e.Close())
	for _, part := range []any{e.Disk, e.Allowance, e.Estimator, e.Repairer, e.Sealed, e.Format} {
		value := reflect.ValueOf(part)
		for i := range value.NumMethod() {
			method := value.Method(i)
			var arguments []reflect.Value
			for j := range method.Type().NumIn() {
				arguments = append(arguments, reflect.Zero(method.Type().In(j)))
			}
			for _, result := range method.Call(arguments) {
				if result.Type() != reflect.TypeFor[error]() {
					continue
				}
				if err, _ := result.Interface().(error); !errors.Is(err, ErrClosed) {
					t.Errorf("%T.%s: %v, want ErrClosed", part, value.Type().Method(i).Name, err)
				}
			}
		}
	}
}
