package wire

import "testing"

func TestALentTailEndsAFrameOfItsOwn(t *testing.T) {
	q := Queue{Pool: new(BufferPool), Target: 1 << 10}
	small := func(id uint32) {
		f := q.Room(0, 0)
		*f.Buf = AppendItem(*f.Buf, KindVerdict, id, 0, 0)
	}
	tail := make([]byte, 100)
	small(1)
	q.Lend(0, AppendItem(nil, KindApply, 2, 0, len(tail)), tail)
	small(3)
	if f, _ := q.Take(0); f.Items != 1 || f.Tail != nil {
		t.Errorf("the first frame: %+v", f)
	}
	q.Ack(7) // it would come between the item's head and its tail
	if f, _ := q.Take(0); f.Items != 1 || len(*f.Buf) != HeaderSize+ItemSize || f.Tail == nil || &(*f.Tail)[0] != &tail[0] {
		t.Errorf("the second frame: %+v", f)
	}
	if f, _ := q.Take(0); f.Items != 2 || !q.Empty() || q.Bytes() != 0 || q.Len() != 0 {
		t.Errorf("the last frame: %+v, leaving %d items of %d bytes", f, q.Len(), q.Bytes())
	}
}
