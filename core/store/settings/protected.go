package settings

import (
	"errors"
	"strings"
)

var errProtected = errors.New("can't set protected config")

// CheckProtected returns an error if changed names a file that a client may not choose, unless
// enable-protected-configs allows it. local is set if the client is on this host. The current value
// is always allowed, because setting it again is how the log and the secret are rotated.
func (s *Settings) CheckProtected(changed *Settings, local bool) error {
	another := func(current, name string) bool { return name != current && name != "" }
	reaches := another(s.LogFile, changed.LogFile) || another(s.ClusterSecretFile, changed.ClusterSecretFile) ||
		another(s.DumpFile, changed.DumpFile) && !strings.HasSuffix(changed.DumpFile, ".rdb")
	if reaches && !s.allows(protectedConfigs, local) {
		return errProtected
	}
	return nil
}
