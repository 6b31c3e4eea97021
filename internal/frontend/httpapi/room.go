package httpapi

import "strconv"

// room returns an empty buffer for a piece of an answer; keepRoom takes it back. What is
// appended may move to a larger one, which is not kept.
func (a *API) room() *[]byte {
	if room, ok := a.rooms.Get().(*[]byte); ok {
		return room
	}
	room := make([]byte, 0, pieceBytes)
	return &room
}

func (a *API) keepRoom(room *[]byte) { a.rooms.Put(room) }

// spill writes a buffer that is nearly full, and returns it for more.
func (w *answer) spill(buf []byte) ([]byte, error) {
	if len(buf) < pieceBytes/8*7 {
		return buf, nil
	}
	_, err := w.Write(buf)
	return buf[:0], err
}

// end writes the last piece. If it is the only one, the answer's length is known, and it
// needs no chunks.
func (w *answer) end(buf []byte) error {
	if w.status == 0 {
		w.Header().Set("Content-Length", strconv.Itoa(len(buf)))
	}
	_, err := w.Write(buf)
	return err
}
