package conc

import "context"

type taskKey struct{}

// WithTask marks what is done under a context as a task of the node, such as a background job, and not
// as a client's request. The name becomes a label in metrics, so it must be one of a few constants.
func WithTask(ctx context.Context, name string) context.Context {
	return context.WithValue(ctx, taskKey{}, name)
}

// Task returns the name that WithTask has given, or "" for a client's request.
func Task(ctx context.Context) string {
	name, _ := ctx.Value(taskKey{}).(string)
	return name
}
