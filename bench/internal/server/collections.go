package server

import "fmt"

// CollectionTypes lists the types of collections. Keys are named after their type, as in "hash" or
// "hash:000000000000".
var CollectionTypes = []string{"hash", "set", "zset", "list"}

// collectionBatch is how many elements one command adds to a large collection.
const collectionBatch = 100

// LargeCollection returns a single collection, named after its type, with the 14-byte elements
// e:000000000000 and so on. Hash values have 10 bytes, and scores are pseudo-random.
func LargeCollection(kind string, elements int) Filling {
	return Filling{
		Keys: elements, Name: fmt.Sprintf("a %s of %d elements", kind, elements), batch: collectionBatch,
		add: func(arguments []string, batch int) []string {
			return addElements(arguments, kind, kind, batch*collectionBatch, collectionBatch)
		},
	}
}

// SmallCollectionSize is the number of elements in each of the SmallCollections.
const SmallCollectionSize = 10

// SmallCollections returns numbered collections with the given total number of elements. Each has
// the elements e:000000000000 to e:000000000009.
func SmallCollections(kind string, elements int) Filling {
	return Filling{
		Keys: elements, Name: fmt.Sprintf("%d elements in a %s for each %d", elements, kind, SmallCollectionSize), batch: SmallCollectionSize,
		add: func(arguments []string, number int) []string {
			return addElements(arguments, kind, fmt.Sprintf("%s:%012d", kind, number), 0, SmallCollectionSize)
		},
	}
}

// addElements appends a command that adds numbered elements to a collection.
func addElements(arguments []string, kind, key string, first, count int) []string {
	arguments = append(arguments, map[string]string{"hash": "HSET", "set": "SADD", "zset": "ZADD", "list": "RPUSH"}[kind], key)
	for number := first; number < first+count; number++ {
		element := fmt.Sprintf("e:%012d", number)
		switch kind {
		case "hash":
			arguments = append(arguments, element, "v:12345678")
		case "zset":
			arguments = append(arguments, fmt.Sprint(number*7919%1_000_003), element)
		default:
			arguments = append(arguments, element)
		}
	}
	return arguments
}
