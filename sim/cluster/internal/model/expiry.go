package model

import "slices"

// Expired reports whether a key with the given expiry time has expired at the given wall time.
func Expired(expireAt, wall int64) bool { return expireAt != 0 && expireAt < wall }

// Expiry is the expiry time of a key or of one of its hash fields.
type Expiry struct {
	// At is in Unix milliseconds.
	At int64
	// Field is meaningful only if OfField is set.
	Field   string
	OfField bool
}

// Expiries returns the expiry times of a key and its fields. v is nil for an absent key.
func (v *Value) Expiries() (expiries []Expiry) {
	if v == nil {
		return nil
	}
	if v.ExpireAt != 0 {
		expiries = append(expiries, Expiry{At: v.ExpireAt})
	}
	for i := range v.elements {
		if e := &v.elements[i]; e.expireAt != 0 {
			expiries = append(expiries, Expiry{At: e.expireAt, Field: e.text, OfField: true})
		}
	}
	return expiries
}

// AnyExpired reports whether a key, which may be nil, or one of its fields has expired.
func (v *Value) AnyExpired(wall int64) bool {
	return slices.ContainsFunc(v.Expiries(), func(e Expiry) bool { return Expired(e.At, wall) })
}

// KeepsFieldExpiries reports whether each element of v has the expiry time that it has in earlier,
// or none if it is new. Either may be nil.
func (v *Value) KeepsFieldExpiries(earlier *Value) bool {
	if v == nil {
		return true
	}
	expiries := earlier.Expiries()
	for _, e := range v.elements {
		want := int64(0)
		for _, expiry := range expiries {
			if expiry.OfField && expiry.Field == e.text {
				want = expiry.At
			}
		}
		if e.expireAt != want {
			return false
		}
	}
	return true
}
