package topology

import (
	"reflect"
	"strings"
	"testing"
)

func TestSharedSettings(t *testing.T) {
	change := SetShared{Set: []Setting{{"empty", ""}, {"users", "secret\n\x00" + strings.Repeat("x", 50_000)}}, Drop: []string{"other"}}
	if decoded, err := DecodeCommand(AppendCommand(nil, change)); err != nil || !reflect.DeepEqual(decoded, change) {
		t.Fatalf("decoded %v: %v", decoded, err)
	}
	standalone := testState(t).WithDatabases(16)
	expectRefusal(t, standalone.WithFormat(Format5), change, InvalidSetting)
	expectRefusal(t, testState(t).WithFormat(Format6), change, InvalidSetting)

	s, _ := standalone.WithFormat(Format6).Apply(change)
	decoded, err := Decode(s.Append(nil))
	if err != nil || !reflect.DeepEqual(decoded.Shared(), change.Set) {
		t.Fatal("the encoding does not keep the shared settings:", err)
	}
	if strings.Contains(s.String()+change.String(), "secret") {
		t.Error("a trace shows a shared value")
	}
	expectRefusal(t, s, SetShared{Set: []Setting{{"more", strings.Repeat("x", 20_000)}}}, InvalidSetting)
	expectRefusal(t, s, SetShared{Set: []Setting{{"no name", ""}}}, InvalidSetting)
	expectRefusal(t, s, SetSetting{Name: sharedPrefix + "users", Value: "x"}, InvalidSetting)
	if dropped, _ := s.Apply(SetShared{Drop: []string{"users"}}); !reflect.DeepEqual(dropped.Shared(), change.Set[:1]) {
		t.Error("the wrong settings are left")
	}
}
