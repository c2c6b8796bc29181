package model

import "github.com/ember-cluster/ember/core/store/keyspace"

// Digest returns a hash of the value and its expiry time. It is 0 only for a nil value, which
// stands for a missing key.
func (v *Value) Digest() uint64 {
	if v == nil {
		return 0
	}
	if v.digest != 0 {
		return v.digest
	}
	hash := hashText(mix(mix(0xcbf29ce484222325, uint64(v.kind)), uint64(v.ExpireAt)), v.value)
	for i := range v.elements {
		e := v.elements[i]
		if v.kind == keyspace.Stream && e.text[0] == 'c' {
			e.value = e.value[:8] // a dump has a consumer's seen time, but not its active time
		}
		hash = mix(mix(hashText(hashText(hash, e.text), e.value), uint64(e.score)), uint64(e.expireAt))
	}
	v.digest = hash | 1
	return v.digest
}

// hashText extends an FNV-1a hash by a text and its length.
func hashText[T string | []byte](hash uint64, text T) uint64 {
	for i := range len(text) {
		hash = (hash ^ uint64(text[i])) * 0x100000001b3
	}
	return mix(hash, uint64(len(text)))
}

// mix extends a hash by a number.
func mix(hash, number uint64) uint64 {
	hash = (hash ^ number) * 0xbf58476d1ce4e5b9
	return hash ^ hash>>29
}
