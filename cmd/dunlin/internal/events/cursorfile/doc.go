// Package cursorfile keeps the position of "dunlin event tail" in a file, so that the tail can
// resume after its own crash, or after that of the consumer that reads its output.
//
// The file holds one watermark. It is replaced atomically and synced, and only when the events before
// that watermark are safe. For a regular file, safe means synced. A pipe gives no acknowledgement:
// written events may wait in the pipe, and then in the consumer's own buffer. So at each watermark
// the tail waits until the pipe is empty, and no read spans two batches. When the consumer has read
// the next batch too, it has come back for more, and the earlier watermark is saved. If no batch
// follows, the watermark is saved after an idle time, provided that the consumer is still there.
//
// There are no goroutines.
package cursorfile
