package text

import "slices"

// GroupBy returns the items that share a key, in the order in which the keys first occur. No group is empty.
func GroupBy[T any, K comparable](items []T, key func(T) K) (groups [][]T) {
	index := map[K]int{}
	for _, item := range items {
		k := key(item)
		if _, seen := index[k]; !seen {
			index[k], groups = len(groups), append(groups, nil)
		}
		groups[index[k]] = append(groups[index[k]], item)
	}
	return groups
}

// Distinct returns a text for each item, without repeated ones, in the order of the items.
func Distinct[T any](items []T, about func(T) string) (texts []string) {
	for _, item := range items {
		if text := about(item); !slices.Contains(texts, text) {
			texts = append(texts, text)
		}
	}
	return texts
}
