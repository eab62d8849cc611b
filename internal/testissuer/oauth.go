package testissuer

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"net/url"
)

// User is the subject who agrees to every authorization request.
const User = "alice"

func register(w http.ResponseWriter, r *http.Request) {
	client := Claims{}
	if err := json.NewDecoder(r.Body).Decode(&client); err != nil {
		answer(w, http.StatusBadRequest, Claims{"error": "invalid_client_metadata"})
		return
	}
	client["client_id"], client["token_endpoint_auth_method"] = rand.Text(), "none"
	answer(w, http.StatusCreated, client)
}

func (i *Issuer) authorize(w http.ResponseWriter, r *http.Request) {
	code, asked := rand.Text(), r.URL.Query()
	i.grants.Store(code, asked)
	w.Header().Set("Location", asked.Get("redirect_uri")+"?"+url.Values{"code": {code}, "state": asked["state"]}.Encode())
	w.WriteHeader(http.StatusFound)
}

// redeem gives a JWT whose audience is the resource that the client has asked for (RFC 8707).
func (i *Issuer) redeem(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, 1<<20)
	grant, _ := i.grants.LoadAndDelete(r.FormValue("code"))
	asked, _ := grant.(url.Values)
	proof := sha256.Sum256([]byte(r.FormValue("code_verifier")))
	if base64.RawURLEncoding.EncodeToString(proof[:]) != asked.Get("code_challenge") {
		answer(w, http.StatusBadRequest, Claims{"error": "invalid_grant"})
		return
	}
	token := i.JWT(User, Claims{"aud": asked.Get("resource"), "scope": asked.Get("scope")})
	answer(w, http.StatusOK, Claims{"access_token": token, "token_type": "Bearer", "expires_in": 3600})
}
