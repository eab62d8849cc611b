package cli

import (
	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/internal/config"
)

// clusterFlags are the flags that make a host one of a cluster's nodes. Each flag sets a knob.
type clusterFlags struct {
	listen, advertise, join, token, tlsDir string
}

func (f *clusterFlags) add(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.listen, "cluster-listen", "", "become a node of a cluster, and listen at `HOST:PORT`")
	flags.StringVar(&f.advertise, "cluster-advertise", "", "address for other nodes and clients, if it differs: `HOST:PORT`")
	flags.StringVar(&f.join, "join", "", "join the cluster that has nodes at `ADDR[,ADDR]`")
	flags.StringVar(&f.token, "join-token", "", "`TOKEN` to join with, from snakepit cluster token")
	flags.StringVar(&f.tlsDir, "tls-dir", "", "`DIR` with this node's certificates and key")
	for _, name := range []string{"cluster-listen", "cluster-advertise", "join", "join-token"} {
		complete(cmd, name, cobra.NoFileCompletions)
	}
	complete(cmd, "tls-dir", cobra.FixedCompletions(nil, cobra.ShellCompDirectiveFilterDirs))
}

// knobs returns the flags that were given, as knobs.
func (f *clusterFlags) knobs() []config.Flag {
	var all []config.Flag
	for _, k := range []struct{ flag, knob, value string }{
		{"--cluster-listen", "cluster_listen", f.listen},
		{"--cluster-advertise", "cluster_advertise", f.advertise},
		{"--join", "join", f.join},
		{"--join-token", "join_token", f.token},
		{"--tls-dir", "tls_dir", f.tlsDir},
	} {
		if k.value != "" {
			all = append(all, config.Flag{Name: k.flag, Pair: k.knob + "=" + k.value})
		}
	}
	return all
}

// pairs returns the flags that were given as KNOB=VALUE, the form that --set takes.
func (f *clusterFlags) pairs() (all []string) {
	for _, k := range f.knobs() {
		all = append(all, k.Pair)
	}
	return all
}
