//go:build go1.22

package conclave

import (
	"fmt"
	"math/rand/v2"
)

// A State is the keys of a prefix at one revision. It never changes, so it can be retained and shared
// between goroutines. The zero value has no keys.
type State struct {
	root   *node
	length int
}

// Len returns the number of keys.
func (s State) Len() int { return s.length }

// Get returns the value of a key, which includes the prefix, and whether the key exists.
func (s State) Get(key string) (value string, exists bool) {
	for n := s.root; n != nil; {
		if key == n.key {
			return n.value, true
		} else if key < n.key {
			n = n.left
		} else {
			n = n.right
		}
	}
	return "", false
}

// All returns an iterator over the keys and values, in the order of the keys.
func (s State) All() func(yield func(key, value string) bool) {
	return func(yield func(key, value string) bool) { s.root.each(yield) }
}

// Map returns a copy of all keys and values.
func (s State) Map() map[string]string {
	entries := make(map[string]string, s.length)
	s.root.each(func(key, value string) bool {
		entries[key] = value
		return true
	})
	return entries
}

// String formats the state like a map.
func (s State) String() string { return fmt.Sprint(s.Map()) }

func (s State) with(key, value string) State {
	if _, exists := s.Get(key); !exists {
		s.length++
	}
	return State{s.root.with(key, value), s.length}
}

func (s State) without(key string) State {
	if _, exists := s.Get(key); !exists {
		return s
	}
	return State{s.root.without(key), s.length - 1}
}

// A node is the root of a treap: a search tree by key and a heap by random priority, so that its
// expected depth is logarithmic. A change copies only the path to its key, and states share the rest.
type node struct {
	key, value  string
	priority    uint32
	left, right *node
}

// with returns a new root, which the caller may therefore modify.
func (n *node) with(key, value string) *node {
	if n == nil {
		return &node{key: key, value: value, priority: rand.Uint32()}
	}
	root := *n
	if key == n.key {
		root.value = value
	} else if key < n.key {
		child := n.left.with(key, value)
		if root.left = child; child.priority > root.priority {
			root.left, child.right = child.right, &root
			return child
		}
	} else {
		child := n.right.with(key, value)
		if root.right = child; child.priority > root.priority {
			root.right, child.left = child.left, &root
			return child
		}
	}
	return &root
}

// without requires that the key exists.
func (n *node) without(key string) *node {
	if key == n.key {
		return join(n.left, n.right)
	}
	root := *n
	if key < n.key {
		root.left = n.left.without(key)
	} else {
		root.right = n.right.without(key)
	}
	return &root
}

// join requires that all keys of left are below those of right.
func join(left, right *node) *node {
	if left == nil {
		return right
	} else if right == nil {
		return left
	} else if left.priority > right.priority {
		root := *left
		root.right = join(left.right, right)
		return &root
	}
	root := *right
	root.left = join(left, right.left)
	return &root
}

func (n *node) each(yield func(key, value string) bool) bool {
	return n == nil || n.left.each(yield) && yield(n.key, n.value) && n.right.each(yield)
}
