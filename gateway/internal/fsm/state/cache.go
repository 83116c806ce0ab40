package state

// Cache remembers values by key, in two generations of at most half its limit each. What was not used for a generation
// is forgotten, but never what the present command has touched.
type Cache[V any] struct {
	half       int
	young, old map[string]V
}

// cache is a Cache of any kind of value.
type cache interface {
	startGeneration()
	dropAll()
}

// NewCache makes a cache that is emptied with the machine.
func NewCache[V any](x *Tx, limit int) *Cache[V] {
	c := &Cache[V]{half: limit / 2, young: map[string]V{}, old: map[string]V{}}
	x.caches = append(x.caches, c)
	return c
}

// Keep remembers a value.
func (c *Cache[V]) Keep(key string, v V) { c.young[key] = v }

// Find returns what is remembered of a key, and whether anything is.
func (c *Cache[V]) Find(key string) (V, bool) {
	v, known := c.young[key]
	if !known {
		if v, known = c.old[key]; known {
			c.young[key] = v
		}
	}
	return v, known
}

func (c *Cache[V]) dropKey(key string) {
	delete(c.young, key)
	delete(c.old, key)
}

func (c *Cache[V]) dropAll() {
	clear(c.young)
	clear(c.old)
}

// startGeneration begins a generation when the present one is full.
func (c *Cache[V]) startGeneration() {
	if len(c.young) >= c.half {
		clear(c.old)
		c.old, c.young = c.young, c.old
	}
}
