package proxy

const initialCapacity = 64

// fifo is a growable ring buffer. It rewinds when empty, so that light traffic touches
// little memory.
type fifo[T any] struct {
	ring          []T
	first, length int
}

func (f *fifo[T]) push(items ...T) {
	if need := f.length + len(items); need > len(f.ring) {
		grown := make([]T, max(need, 2*len(f.ring), initialCapacity))
		n := copy(grown, f.front(f.length))
		copy(grown[n:], f.ring[:f.length-n])
		f.ring, f.first = grown, 0
	}
	if len(items) == 0 {
		return
	}
	n := copy(f.ring[(f.first+f.length)%len(f.ring):], items)
	copy(f.ring, items[n:])
	f.length += len(items)
}

func (f *fifo[T]) head() *T { return &f.ring[f.first] }

// front returns the first n items, or fewer if they wrap around.
func (f *fifo[T]) front(n int) []T { return f.ring[f.first:min(f.first+n, len(f.ring))] }

// drop removes the first n items.
func (f *fifo[T]) drop(n int) {
	f.length -= n
	if f.first += n; f.length == 0 {
		f.first = 0
	} else if f.first >= len(f.ring) {
		f.first -= len(f.ring)
	}
}
