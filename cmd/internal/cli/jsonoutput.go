package cli

import (
	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/cmd/internal/deploying"
	"github.com/snakepit-go/snakepit/cmd/internal/doctor"
	"github.com/snakepit-go/snakepit/cmd/internal/sdk"
	"github.com/snakepit-go/snakepit/cmd/internal/top"
	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/host/events"
	"github.com/snakepit-go/snakepit/internal/crashes"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	packfile "github.com/snakepit-go/snakepit/internal/pack"
	"github.com/snakepit-go/snakepit/internal/tokens"
)

// jsonOutput is a JSON document that a command prints with -o json. docs/json.md is
// generated from its type: the tag doc of a field has its sentence.
type jsonOutput struct {
	when  string // when the command prints this document; empty: always
	value any    // of the type that is printed
	lines bool   // one document a line
}

// jsonOutputs lists what each command prints, by its path without the program's name.
func jsonOutputs() map[string][]jsonOutput {
	one := func(value any) []jsonOutput { return []jsonOutput{{value: value}} }
	return map[string][]jsonOutput{
		"serve": {
			{when: "On stdout, once the host is ready", value: readyLine{}, lines: true},
			{when: "On stderr, after a SIGHUP", value: hangupReload{}},
		},
		"call":                 {{when: "On stderr, for each call of a `--host-tool`", value: hostToolCall{}, lines: true}},
		"submit":               one(jobwire.View{}),
		"jobs":                 one(jobList{}),
		"jobs show":            one(jobwire.RecordView{}),
		"jobs cancel":          {{when: "With ids", value: []jobwire.View{}}, {when: "With a filter", value: changedJobs{}}},
		"jobs delete":          {{when: "With ids", value: []jobwire.View{}}, {when: "With a filter", value: changedJobs{}}},
		"jobs run":             {{value: []jobwire.View{}}},
		"jobs retry":           {{when: "With ids", value: []jobwire.View{}}, {when: "With a filter", value: changedJobs{}}},
		"jobs pause":           one(jobsSwitch{}),
		"jobs resume":          one(jobsSwitch{}),
		"bench":                one(benchReport{}),
		"stop":                 one(stopped{}),
		"status":               one(backend.Status{}),
		"pools":                one([]backend.PoolStatus{}),
		"pools set":            one(poolKnobs{}),
		"pools unset":          one(removedKnobs{}),
		"pools overrides":      one([]backend.PoolOverride{}),
		"workers":              one([]backend.WorkerStatus{}),
		"sessions":             one([]backend.SessionStatus{}),
		"sessions show":        one(backend.SessionDetails{}),
		"sessions restore":     one(restoredSessions{}),
		"sessions close":       one([]closedSession{}),
		"sessions accept-loss": one(acceptedLoss{}),
		"sessions copy":        one(copiedSession{}),
		"sessions move":        {{when: "To a node", value: movedSession{}}, {when: "With `--pool`, for each session", value: movedToPool{}, lines: true}},
		"top":                  {{value: top.Report{}, lines: true}},
		"logs":                 {{value: logLine{}, lines: true}},
		"events":               {{value: events.Event{}, lines: true}},
		"calls":                one(foundCalls{}),
		"stack":                one([]driver.Stack{}),
		"profile":              one(profileResult{}),
		"crashes":              one([]crashes.Report{}),
		"page":                 one(signInLink{}),
		"token create":         one(createdToken{}),
		"token list":           one([]tokens.Listed{}),
		"token rotate":         one(createdToken{}),
		"token confirm":        one(confirmedTokens{}),
		"cluster certificates": one([]tokens.ListedCertificate{}),
		"cluster revoke":       one(revokedCertificates{}),
		"token import":         one(importedTokens{}),
		"token revoke":         one(revokedToken{}),
		"pack":                 one(packfile.Manifest{}),
		"pack show":            one(packfile.Manifest{}),
		"setup":                one([]assembly.PoolEnvironment{}),
		"doctor":               one([]doctor.Finding{}),
		"gen adapter":          one(generated{}),
		"gen go":               one(generated{}),
		"tools":                one([]toolView{}),
		"reload":               {{when: "Without --config", value: []backend.ReloadStep{}}, {when: "With --config", value: backend.ConfigReload{}}},
		"deploy":               one(deploying.Result{}),
		"deploy history":       one([]deploying.Version{}),
		"drain":                one(workerResult{}),
		"kill":                 one(workerResult{}),
		"upgrade":              one(upgraded{}),
		"cluster events":       {{value: []backend.ClusterEvent{}}},
		"cluster status": {
			{when: "Without --watch", value: backend.ClusterStatus{}},
			{when: "With --watch, every second", value: backend.ClusterStatus{}, lines: true},
		},
		"cluster token":        one(joinToken{}),
		"cluster token list":   one([]backend.JoinToken{}),
		"cluster token revoke": one(backend.JoinToken{}),
		"cluster leave":        one(nodeResult{}),
		"cluster remove":       one(nodeResult{}),
		"cluster drain":        one(nodeResult{}),
		"cluster forget":       one(nodeResult{}),
		"cluster transfer":     one(newLeader{}),
		"cluster rebalance":    one(rebalanceResult{}),
		"cluster backup":       one(backupResult{}),
		"cluster restore":      one(assembly.RegistryReport{}),
		"cluster recover":      one(assembly.RegistryReport{}),
		"cluster init-tls":     one(tlsResult{}),
		"config check":         one(checkView{}),
		"config show":          one(configView{}),
		"config defaults":      one([]knobView{}),
		"config migrate":       one(migration{}),
		"cleanup":              one(assembly.Report{}),
		"hardware":             one(hardwareView{}),
		"install-sdk":          one(sdk.Result{}),
		"version":              {{when: "Without --licenses", value: build{}}, {when: "With --licenses", value: licenceList{}}},
	}
}
