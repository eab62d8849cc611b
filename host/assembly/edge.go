package assembly

import (
	"path/filepath"
	"strings"

	"github.com/snakepit-go/snakepit/host/internal/doors/edge"
	"github.com/snakepit-go/snakepit/host/internal/doors/upgrade"
	"github.com/snakepit-go/snakepit/internal/arrival"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/replicated"
)

// edgeConfig reads the knobs about proxies, browsers and JWTs. The loader has checked them with the same parsers.
func (s *settings) edgeConfig(port *upgrade.Port, records func() replicated.RecordStore) edge.Config {
	k := s.host
	cfg := edge.Config{AddressRate: k.HTTPAddressRate, AddressRequests: k.HTTPAddressMaxRequests, Port: port}
	cfg.Proxies.Trusted, _ = arrival.ParseNetworks(k.HTTPTrustedProxies)
	cfg.Proxies.Origin, cfg.Proxies.Prefix, _ = arrival.ParsePublic(k.HTTPPublicURL)
	cfg.Origins, _ = arrival.ParseOrigins(k.HTTPCORSOrigins)
	cfg.JWT = edge.JWTConfig{
		Issuer: k.JWTIssuer, Audiences: k.JWTAudience, RoleClaims: k.JWTRoleClaim, Roles: k.JWTRoles, DefaultRole: k.JWTDefaultRole,
		Scopes: k.JWTScopes, Rate: k.JWTRate, MaxRequests: k.JWTMaxRequests, MaxBody: k.JWTMaxBody,
		AudienceClaims: k.JWTAudienceClaim,
	}
	switch {
	case k.JWTKeys == "" || strings.Contains(k.JWTKeys, "://"):
		cfg.JWT.KeysURL = k.JWTKeys
	case s.loaded.Origin("jwt_keys").Kind == config.FromFile && !filepath.IsAbs(k.JWTKeys):
		cfg.JWT.KeysFile = filepath.Join(s.loaded.Folder(), k.JWTKeys)
	default:
		cfg.JWT.KeysFile = k.JWTKeys
	}
	if len(k.JWTAudience) == 0 {
		public := cfg.Proxies.Origin + cfg.Proxies.Prefix
		cfg.JWT.Audiences = []string{public, public + "/", public + "/mcp"}
	}
	if k.ClusterListen != "" {
		cfg.Records = records
	}
	return cfg
}
