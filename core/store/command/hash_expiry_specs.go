package command

// The arguments of the field expiry commands.
var (
	fieldsArgument = Argument{Name: "fields", Type: Block, Token: "FIELDS", Arguments: []Argument{
		{Name: "numfields", Type: IntegerArgument},
		{Name: "field", Type: StringArgument, Multiple: true},
	}}
	fieldCondition = Argument{Name: "condition", Type: OneOf, Optional: true, Arguments: []Argument{
		token("NX", ""), token("XX", ""), token("GT", ""), token("LT", ""),
	}}
	fieldTimeArguments = []Argument{
		{Name: "seconds", Type: IntegerArgument, Token: "EX"},
		{Name: "milliseconds", Type: IntegerArgument, Token: "PX"},
		{Name: "unix-time-seconds", Type: TimeArgument, Token: "EXAT"},
		{Name: "unix-time-milliseconds", Type: TimeArgument, Token: "PXAT"},
	}
)

// expireFieldsSpec returns a command of the HEXPIRE family.
func expireFieldsSpec(name, summary string, unit expiryUnit, time Argument) *Spec {
	return &Spec{
		Name: name, Arity: -6, Flags: Write | DenyOOM | Fast, Event: "hexpire", Categories: HashCategory, Keys: oneKey("RW update"),
		Group: "hash", Since: "7.4.0", Summary: summary, Complexity: "O(N) in the number of fields",
		Arguments: []Argument{{Name: "key", Type: KeyArgument}, time, fieldCondition, fieldsArgument},
		Run:       func(c *Context) { c.expireFields(unit) },
	}
}

// fieldTimesSpec returns a command of the HTTL family.
func fieldTimesSpec(name, summary string, unit expiryUnit) *Spec {
	spec := &Spec{
		Name: name, Arity: -5, Flags: ReadOnly | Fast, Categories: HashCategory, Keys: oneKey("RO access"),
		Group: "hash", Since: "7.4.0", Summary: summary, Complexity: "O(N) in the number of fields",
		Arguments: []Argument{{Name: "key", Type: KeyArgument}, fieldsArgument},
		Run:       func(c *Context) { c.fieldTimes(unit) },
	}
	if !unit.absolute {
		spec.Tips = []string{"nondeterministic_output"}
	}
	return spec
}

var hashExpirySpecs = []*Spec{
	expireFieldsSpec("hexpire", "Sets the time to live of hash fields in seconds.", expiryUnit{set: true, seconds: true},
		Argument{Name: "seconds", Type: IntegerArgument}),
	expireFieldsSpec("hpexpire", "Sets the time to live of hash fields in milliseconds.", expiryUnit{set: true},
		Argument{Name: "milliseconds", Type: IntegerArgument}),
	expireFieldsSpec("hexpireat", "Sets hash fields to expire at a Unix time in seconds.", expiryUnit{set: true, seconds: true, absolute: true},
		Argument{Name: "unix-time-seconds", Type: TimeArgument}),
	expireFieldsSpec("hpexpireat", "Sets hash fields to expire at a Unix time in milliseconds.", expiryUnit{set: true, absolute: true},
		Argument{Name: "unix-time-milliseconds", Type: TimeArgument}),
	fieldTimesSpec("httl", "Returns the time to live of hash fields in seconds.", expiryUnit{seconds: true}),
	fieldTimesSpec("hpttl", "Returns the time to live of hash fields in milliseconds.", expiryUnit{}),
	fieldTimesSpec("hexpiretime", "Returns the expiry of hash fields as Unix times in seconds.", expiryUnit{seconds: true, absolute: true}),
	fieldTimesSpec("hpexpiretime", "Returns the expiry of hash fields as Unix times in milliseconds.", expiryUnit{absolute: true}),
	{
		Name: "hpersist", Arity: -5, Flags: Write | Fast, Categories: HashCategory, Keys: oneKey("RW update"),
		Group: "hash", Since: "7.4.0", Summary: "Removes the expiry of hash fields.", Complexity: "O(N) in the number of fields",
		Arguments: []Argument{{Name: "key", Type: KeyArgument}, fieldsArgument},
		Run:       persistFields,
	},
	{
		Name: "hgetex", Arity: -5, Flags: Write | Fast, Categories: HashCategory, Keys: oneKey("RW access update"),
		Group: "hash", Since: "8.0.0", Summary: "Returns the values of hash fields, and optionally changes their expiry.",
		Complexity: "O(N) in the number of fields",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "expiration", Type: OneOf, Optional: true, Arguments: append(fieldTimeArguments[:4:4], token("PERSIST", ""))},
			fieldsArgument,
		},
		Run: hashGetExpire,
	},
	{
		Name: "hgetdel", Arity: -5, Flags: Write | Fast, Event: "hdel", Categories: HashCategory, Keys: oneKey("RW access delete"),
		Group: "hash", Since: "8.0.0", Summary: "Returns the values of fields of a hash, and deletes them.",
		Complexity: "O(N) in the number of fields",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}, fieldsArgument},
		Run:        hashGetDelete,
	},
	{
		Name: "hsetex", Arity: -6, Flags: Write | DenyOOM | Fast, Categories: HashCategory, Keys: oneKey("RW update"),
		Group: "hash", Since: "8.0.0", Summary: "Sets hash fields, and optionally their expiry.",
		Complexity: "O(N) in the number of fields",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "key-condition", Type: OneOf, Since: "9.1.0", Optional: true, Arguments: []Argument{token("NX", ""), token("XX", "")}},
			{Name: "condition", Type: OneOf, Optional: true, Arguments: []Argument{token("FNX", ""), token("FXX", "")}},
			{Name: "expiration", Type: OneOf, Optional: true, Arguments: append(fieldTimeArguments[:4:4], token("KEEPTTL", ""))},
			{Name: "fields", Type: Block, Token: "FIELDS", Arguments: []Argument{
				{Name: "numfields", Type: IntegerArgument},
				{Name: "data", Type: Block, Multiple: true, Arguments: []Argument{
					{Name: "field", Type: StringArgument}, {Name: "value", Type: StringArgument},
				}},
			}},
		},
		Run: hashSetExpire,
	},
}
