package model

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
