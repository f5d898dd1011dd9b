package storage

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"net/url"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"

	"datapunk/ext"
	"datapunk/feature/app/api"
	"datapunk/internal/pgerr"
	"datapunk/internal/textutil"
)

// The token of a signed URL is a grant, encrypted as a JWE. The gateway accepts no JWE, and has other keys.

const (
	forDownload, forUpload = "download", "upload"
	uploadGrantLifetime    = 2 * time.Hour
	maxExpiresIn           = 1 << 40 // seconds
)

type grant struct {
	Bucket  string `json:"b"`
	Name    string `json:"n"`
	Expires int64  `json:"e"` // Unix seconds
	// ID keeps a download from reaching a later object of the same name, which may be another user's.
	ID string `json:"i,omitempty"`
	// An upload runs as its signer.
	Role   ext.Name `json:"r,omitzero"`
	Claims string   `json:"c,omitempty"`
	Upsert bool     `json:"u,omitempty"`
}

func createSecret(s ext.Session) error {
	secret := make([]byte, 32)
	s.Env().Random.Bytes(secret)
	_, err := s.System("INSERT INTO datapunk_storage.secrets VALUES ('url', $1) ON CONFLICT DO NOTHING", secret)
	return err
}

func revokeSignedURLs(s ext.Session, _ ext.Row) error {
	if installed, err := ext.Installed(s, extension); !installed {
		return cmp.Or[error](err, pgerr.New(pgerr.ObjectNotInPrerequisiteState, "the database has no file storage"))
	}
	if _, err := s.System("DELETE FROM datapunk_storage.secrets WHERE name = 'url'"); err != nil {
		return err
	}
	return createSecret(s)
}

// key derives the key of a purpose. A branch or another copy has the same secret, but not the same name.
func (tx transaction) key(purpose string) (key []byte, err error) {
	err = tx.Conn.Do(tx.ctx, func(s ext.Session) error {
		rows, err := s.System("SELECT value FROM datapunk_storage.secrets WHERE name = 'url'")
		if len(rows) == 0 {
			return cmp.Or[error](err, api.NotPrepared("the key of signed URLs"))
		}
		mac := hmac.New(sha256.New, rows[0][0].([]byte))
		mac.Write([]byte(purpose + "\x00" + s.Database().Name))
		key = mac.Sum(nil)
		return nil
	})
	return key, err
}

func (g grant) seal(key []byte) (string, error) {
	encrypter, err := jose.NewEncrypter(jose.A256GCM, jose.Recipient{Algorithm: jose.DIRECT, Key: key}, nil)
	if err != nil {
		return "", err
	}
	sealed, err := encrypter.Encrypt([]byte(textutil.JSON(g)))
	if err != nil {
		return "", err
	}
	return sealed.CompactSerialize()
}

// openGrant returns the grant of the request's token, which has to be for its path.
func (tx transaction) openGrant(purpose string) (g grant, err error) {
	r := tx.r
	sealed, err := jose.ParseEncryptedCompact(r.HTTP.URL.Query().Get("token"), []jose.KeyAlgorithm{jose.DIRECT}, []jose.ContentEncryption{jose.A256GCM})
	if err != nil {
		return g, errSignature
	}
	key, err := tx.key(purpose)
	if err != nil {
		return g, err
	}
	switch text, err := sealed.Decrypt(key); {
	case err != nil || json.Unmarshal(text, &g) != nil || linkPath(g.Bucket, g.Name) != linkPath(r.bucket, r.name):
		return g, errSignature
	case r.Host.Now().Unix() >= g.Expires:
		return g, errExpired
	}
	return g, nil
}

// linkPath is an object's part of a signed URL. Clients escape it with encodeURI, which would leave ? and # as delimiters.
func linkPath(bucket, name string) string {
	return strings.NewReplacer("?", "_", "#", "_").Replace(bucket + "/" + name)
}

type signOptions struct {
	ExpiresIn lenient[float64]
	Paths     []string
	Transform map[string]any
}

// sign returns the URLs of those objects that the client can see, by name.
func (r *request) sign(o signOptions) (urls map[string]string, err error) {
	if len(o.Transform) > 0 {
		return nil, errUnsupported(unsupportedRoots["/render"])
	} else if o.ExpiresIn.value < 1 {
		return nil, errInvalid("expiresIn must be at least 1")
	} else if err := checkNames(o.Paths); err != nil {
		return nil, err
	}
	var key []byte
	var visible []record
	if err := r.transact(reading, func(tx transaction) (err error) {
		if visible, err = tx.records("id, name", "SELECT id, name FROM storage.objects WHERE bucket_id = $1 AND name = ANY ($2)", r.bucket, textutil.Array(o.Paths)); err == nil {
			key, err = tx.key(forDownload)
		}
		return err
	}); err != nil {
		return nil, err
	}
	urls = map[string]string{}
	for _, row := range visible {
		g := grant{Bucket: r.bucket, Name: row["name"].(string), ID: row["id"].(string), Expires: r.Host.Now().Unix() + int64(min(o.ExpiresIn.value, maxExpiresIn))}
		token, err := g.seal(key)
		if err != nil {
			return nil, err
		}
		urls[g.Name] = "/object/sign/" + linkPath(g.Bucket, g.Name) + "?token=" + token
	}
	return urls, nil
}

func signDownload(r *request) error {
	var o signOptions
	if err := r.decode(&o); err != nil {
		return err
	}
	o.Paths = []string{r.name}
	urls, err := r.sign(o)
	if len(urls) == 0 {
		return cmp.Or[error](err, errNoObject)
	}
	return r.reply(record{"signedURL": urls[r.name]})
}

func signDownloads(r *request) error {
	var o signOptions
	if err := r.decode(&o); err != nil {
		return err
	}
	urls, err := r.sign(o)
	if err != nil {
		return err
	}
	var list []record
	for _, name := range o.Paths {
		entry := record{"path": name, "signedURL": ext.NullIf(urls[name], ""), "error": nil}
		if urls[name] == "" {
			entry["error"] = "Either the object does not exist or you do not have access to it"
		}
		list = append(list, entry)
	}
	return r.reply(list)
}

func downloadSigned(r *request) error {
	var o *object
	if err := r.transact(reading, func(tx transaction) error {
		g, err := tx.openGrant(forDownload)
		if err == nil {
			o, err = tx.findObject(g.Bucket, g.Name, g.ID, false)
		}
		return err
	}); err != nil {
		return err
	}
	return r.send(o)
}

func signUpload(r *request) error {
	g := grant{Bucket: r.bucket, Name: r.name, Expires: r.Host.Now().Add(uploadGrantLifetime).Unix(), Role: r.Identity.Role, Claims: r.Identity.Claims, Upsert: r.wantsUpsert()}
	var key []byte
	if err := r.transact(trial, func(tx transaction) (err error) {
		if _, _, err = tx.writeRow(&file{Bucket: g.Bucket, Name: g.Name, Upsert: g.Upsert, Metadata: "{}"}, nil); err == nil {
			key, err = tx.key(forUpload)
		}
		return err
	}); err != nil {
		return err
	}
	token, err := g.seal(key)
	if err != nil {
		return err
	}
	link := url.URL{Path: "/object/upload/sign/" + g.Bucket + "/" + g.Name, RawQuery: "token=" + token}
	return r.reply(record{"url": link.String(), "token": token})
}

func uploadSigned(r *request) error {
	var g grant
	if err := r.transact(reading, func(tx transaction) (err error) { g, err = tx.openGrant(forUpload); return err }); err != nil {
		return err
	}
	if role := r.Catalog.Role(g.Role.OID); role == nil || role.Name != g.Role.Name || role.Superuser {
		return errSignature
	}
	r.Identity.Role, r.Identity.Claims, r.bucket, r.name = g.Role, g.Claims, g.Bucket, g.Name
	return r.upload(g.Upsert)
}
