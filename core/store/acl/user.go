package acl

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"slices"
	"strings"
)

// User is an ACL user.
type User struct {
	name string
	permissions
}

// permissions are everything about a user except its name. ACL SETUSER changes a copy and then
// replaces them as a whole.
type permissions struct {
	// enabled users may log in. Disabling a user does not affect its existing connections.
	enabled bool
	// anyPassword is set by nopass.
	anyPassword bool
	// trusted is set by skip-sanitize-payload. It is only displayed: RESTORE always validates
	// payloads.
	trusted bool
	// passwords are SHA-256 hashes in hexadecimal.
	passwords []string
	// root is the selector that every user has.
	root *Selector
	// others are the additional selectors.
	others []*Selector
}

// Name returns the user's name.
func (u *User) Name() string { return u.name }

// Open reports whether the user is enabled and needs no password. Clients are logged in as the
// default user automatically if it is open.
func (u *User) Open() bool { return u.enabled && u.anyPassword }

// AnyPassword reports whether any password is accepted.
func (u *User) AnyPassword() bool { return u.anyPassword }

// Unrestricted reports whether the user may do everything, so that its commands need no check.
func (u *User) Unrestricted() bool {
	return u.root.unrestricted() || slices.ContainsFunc(u.others, (*Selector).unrestricted)
}

// Own returns the root selector.
func (u *User) Own() *Selector { return u.root }

// Selectors returns the additional selectors.
func (u *User) Selectors() []*Selector { return u.others }

// Passwords returns the hashes of the passwords.
func (u *User) Passwords() []string { return u.passwords }

// Credential returns the text that [User.Credentials] has for a password.
func Credential(password string) string { return hashPassword(password) }

// OpenCredential returns the text that [User.Credentials] has if the user needs no password.
func (u *User) OpenCredential() string { return "nopass " + u.name }

// Credentials returns one text for each way to log in as the user: the hash of each password, or
// the user's name if it needs none. A disabled user has none.
func (u *User) Credentials() []string {
	switch {
	case !u.enabled:
		return nil
	case u.anyPassword:
		return []string{u.OpenCredential()}
	}
	return u.passwords
}

// Flags returns the user's flags, as ACL GETUSER shows them.
func (u *User) Flags() []string {
	flags := []string{"off"}
	if u.enabled {
		flags[0] = "on"
	}
	if u.anyPassword {
		flags = append(flags, "nopass")
	}
	if u.trusted {
		return append(flags, "skip-sanitize-payload")
	}
	return append(flags, "sanitize-payload")
}

// Describe returns the user's line in ACL LIST.
func (u *User) Describe() string {
	words := append([]string{"user", u.name}, u.Flags()...)
	for _, password := range u.passwords {
		words = append(words, "#"+password)
	}
	words = append(words, u.root.describe())
	for _, selector := range u.others {
		// A word that ends in a parenthesis would close the selector, so a tab follows such a rule.
		words = append(words, "("+strings.ReplaceAll(selector.describe(), ") ", ")\t ")+")")
	}
	return strings.Join(words, " ")
}

// accepts reports whether password logs the user in. It compares in constant time.
func (u *User) accepts(password []byte) bool {
	if !u.enabled || u.anyPassword {
		return u.enabled
	}
	hash, right := []byte(hashPassword(string(password))), 0
	for _, known := range u.passwords {
		right |= subtle.ConstantTimeCompare(hash, []byte(known))
	}
	return right == 1
}

func hashPassword(password string) string {
	hash := sha256.Sum256([]byte(password))
	return hex.EncodeToString(hash[:])
}

// clone returns a copy that can be changed without affecting r.
func (r *permissions) clone() permissions {
	copied := *r
	copied.passwords, copied.root, copied.others = slices.Clone(r.passwords), r.root.clone(), slices.Clone(r.others)
	return copied
}

// applyAll applies rules in order, after joining parenthesized selectors. The error names the first
// invalid rule.
func (l *List) applyAll(r *permissions, rules []string) error {
	rules, open := joinSelectors(rules)
	if open != "" {
		return Error("Unmatched parenthesis in acl selector starting at '" + open + "'.")
	}
	for _, rule := range rules {
		if err := l.apply(r, rule); err != nil {
			return &RuleError{rule, err}
		}
	}
	return nil
}

// joinSelectors joins the words of each parenthesized selector into one rule. If a selector is not
// closed, open is its first word.
func joinSelectors(rules []string) (joined []string, open string) {
	for i := 0; i < len(rules); i++ {
		if !strings.HasPrefix(rules[i], "(") || strings.HasSuffix(rules[i], ")") {
			joined = append(joined, rules[i])
			continue
		}
		length := slices.IndexFunc(rules[i:], func(rule string) bool { return strings.HasSuffix(rule, ")") })
		if length < 0 {
			return joined, rules[i]
		}
		joined = append(joined, strings.Join(rules[i:i+length+1], " "))
		i += length
	}
	return joined, ""
}

// apply applies one user rule.
func (l *List) apply(r *permissions, rule string) error {
	switch word := lower(rule); {
	case word == "":
	case word == "on", word == "off":
		r.enabled = word == "on"
	case word == "skip-sanitize-payload", word == "sanitize-payload":
		r.trusted = word == "skip-sanitize-payload"
	case word == "nopass", word == "resetpass":
		r.anyPassword, r.passwords = word == "nopass", nil
	case word == "clearselectors":
		r.others = nil
	case word == "reset":
		*r = l.newPermissions()
	case strings.ContainsRune(">#<!", rune(rule[0])):
		return r.changePassword(rule)
	case rule[0] == '(' && strings.HasSuffix(rule, ")"):
		return l.addSelector(r, strings.Fields(rule[1:len(rule)-1]))
	default:
		return r.root.apply(rule)
	}
	return nil
}

// changePassword adds a password or its hash (> and #), or removes it (< and !).
func (r *permissions) changePassword(rule string) error {
	hash := rule[1:]
	if rule[0] == '>' || rule[0] == '<' {
		hash = hashPassword(hash)
	} else if !isHash(hash) {
		return errHash
	}
	at := slices.Index(r.passwords, hash)
	switch remove := rule[0] == '<' || rule[0] == '!'; {
	case remove && at < 0:
		return errNoPassword
	case remove:
		r.passwords = slices.Delete(r.passwords, at, at+1)
		return nil
	case at < 0 && len(r.passwords) == maxRules:
		return errTooMany
	case at < 0:
		r.passwords = append(r.passwords, hash)
	}
	r.anyPassword = false
	return nil
}

func isHash(text string) bool {
	return len(text) == 2*sha256.Size && strings.Trim(text, "0123456789abcdef") == ""
}

func (l *List) addSelector(r *permissions, rules []string) error {
	if len(r.others) == maxRules {
		return errTooMany
	}
	selector := newSelector(l.commands, l.EveryChannel)
	for _, rule := range rules {
		if err := selector.apply(rule); err != nil {
			return err
		}
	}
	r.others = append(r.others, selector)
	return nil
}
