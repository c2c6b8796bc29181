package tidy

// retired maps words and phrases that the project does not use to the standard terms. A key lists
// the forms of one word, separated by commas. Words that also have an ordinary technical meaning,
// such as "round" or "mark", are not listed, because they would cause false alarms.
var retired = map[string]string{
	"abroad":                              "external",
	"aftermath":                           "pending work",
	"anew":                                "again",
	"calm, calms, calmed":                 "fast path, rate limiter, or quiet",
	"census, censuses":                    "digest",
	"choosy":                              "slowAdmit",
	"doom, dooms, doomed":                 "close later",
	"entrust, entrusts, entrusted":        "forward",
	"errand, errands":                     "side task",
	"forfeit, forfeits, forfeited":        "allowed loss",
	"heed, heeds, heeded":                 "handle",
	"in force":                            "applied, or current",
	"inquiry, inquiries":                  "request",
	"log of the data, log of the keys":    "data log",
	"mortal, mortals":                     "key with a TTL",
	"news desk":                           "rate limiter",
	"obeying":                             "applying an entry",
	"office, offices":                     "primary",
	"patience":                            "timeout",
	"refresh duties":                      "updateGates",
	"regranted":                           "admissionDirty",
	"rehearsal, rehearsals, rehearse":     "crash check",
	"reign, reigns, reigning":             "holds the lease",
	"relief, relieve, relieves, relieved": "replica migration",
	"restless":                            "wakeNow",
	"scarce":                              "below the minimum of in-sync replicas",
	"sighting, sightings":                 "observed address",
	"stirred":                             "clusterDirty",
	"stranger, strangers":                 "unknown node, or unauthenticated client",
	"tenure, tenures":                     "primary term, or identity check",
	"unlikely turn, unlikely turns":       "buggify point",
	"vacancy, vacancies":                  "purge check",
	"vouch, vouches, vouched, vouching":   "acknowledge",
	"whereabouts":                         "key lookup, or address",
	"whoever":                             "the name of the actor",
}

// frozenTerms contain a retired word but cannot change, because they are flags or appear in saved
// plans. The exported names of earlier releases are frozen too; see frozenNames.
var frozenTerms = []string{"--patience", "office-awaited", "orphan-relieved", "vacancy-awaited"}
