package s3

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"datapunk/internal/clock"
	"datapunk/internal/pgerr"
	"datapunk/internal/renew"
)

// Keys sign requests.
type Keys struct{ AccessKey, SecretKey, SessionToken string }

// Sources are the places where a process finds its own keys: AWS's variables, a profile of AWS's shared files, or the role of its
// pod, container or instance. Only the environment of the process says where those are.
var Sources = []string{"environment", "profile", "iam"}

// Provider says how an Endpoint gets its keys. The zero value keeps those that it has.
type Provider struct {
	// Source is one of Sources, whose keys replace the endpoint's, or "".
	Source string
	// RoleARN, unless it is "", is a role that is assumed with those keys at the URL STS, through the endpoint's Client.
	RoleARN, ExternalID, STS string
}

// providerTimeout limits a request for keys.
const providerTimeout = 30 * time.Second

// temporaryKeys are shared by all endpoints of the process.
var temporaryKeys = renew.Cache[Keys]{Clock: clock.Wall{}}

// sourceTransport reaches the services that the environment names. As in AWS's own tools, only STS is called through a proxy.
var sourceTransport http.RoundTripper = &http.Transport{DisableKeepAlives: true, Proxy: func(r *http.Request) (*url.URL, error) {
	if r.URL.Scheme != "https" {
		return nil, nil
	}
	return http.ProxyFromEnvironment(r)
}}

// FromEnvironment returns an Endpoint with the region and keys in the variables of AWS's own tools. It has a Provider only if one of
// the variables DATAPUNK_S3_CREDENTIALS and DATAPUNK_S3_ROLE_ARN asks for it.
func FromEnvironment(address string, client *http.Client) *Endpoint {
	e := &Endpoint{URL: address, Client: client, Region: os.Getenv("AWS_REGION"), Keys: environmentKeys()}
	if e.Provider.Source = os.Getenv("DATAPUNK_S3_CREDENTIALS"); os.Getenv("DATAPUNK_S3_ROLE_ARN") != "" {
		e.Provider.RoleARN, e.Provider.ExternalID, e.Provider.STS = os.Getenv("DATAPUNK_S3_ROLE_ARN"), os.Getenv("DATAPUNK_S3_EXTERNAL_ID"), environmentSTS()
	}
	return e
}

func environmentKeys() Keys {
	return Keys{cmp.Or(os.Getenv("AWS_ACCESS_KEY_ID"), os.Getenv("AWS_ACCESS_KEY")), cmp.Or(os.Getenv("AWS_SECRET_ACCESS_KEY"), os.Getenv("AWS_SECRET_KEY")),
		os.Getenv("AWS_SESSION_TOKEN")}
}

func environmentSTS() string {
	amazon := "https://sts." + cmp.Or(os.Getenv("AWS_REGION"), defaultRegion) + ".amazonaws.com"
	if strings.HasPrefix(os.Getenv("AWS_REGION"), "cn-") {
		amazon += ".cn"
	}
	return cmp.Or(os.Getenv("AWS_ENDPOINT_URL_STS"), os.Getenv("AWS_ENDPOINT_URL"), amazon)
}

// iamProvider gives the library the address of the one service that it will choose by the same variables.
func iamProvider() (*credentials.IAM, error) {
	switch {
	case os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "":
		return &credentials.IAM{Endpoint: environmentSTS()}, nil
	case os.Getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI")+os.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI") != "":
		return &credentials.IAM{}, nil
	case strings.EqualFold(os.Getenv("AWS_EC2_METADATA_DISABLED"), "true"):
		return nil, errors.New("AWS_EC2_METADATA_DISABLED is set")
	}
	return &credentials.IAM{Endpoint: strings.TrimSuffix(os.Getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT"), "/")}, nil
}

// WithKeys returns the endpoint with the current keys of its Provider. It has to be called for each request.
func (e Endpoint) WithKeys(ctx context.Context) (_ *Endpoint, err error) {
	if e.Provider == (Provider{}) {
		return &e, nil
	}
	use := func(what string, key renew.Key, client *http.Client, provider credentials.Provider) error {
		e.cached = key
		e.Keys, err = temporaryKeys.Get(ctx, key, func() (Keys, time.Time, error) { return retrieve(ctx, client, provider) })
		return keysError(ctx, what, err)
	}
	p, own := e.Provider, &http.Client{Transport: sourceTransport}
	variables := slices.DeleteFunc(os.Environ(), func(v string) bool { return !strings.HasPrefix(v, "AWS_") })
	switch key := renew.KeyOf(append(variables, p.Source)...); p.Source {
	case "":
	case "environment":
		if e.Keys = environmentKeys(); e.AccessKey == "" {
			err = keysError(ctx, p.Source, errors.New("AWS_ACCESS_KEY_ID is not set"))
		}
	case "profile":
		err = use(p.Source, key, own, &credentials.FileAWSCredentials{})
	case "iam":
		if iam, disabled := iamProvider(); disabled != nil {
			err = keysError(ctx, p.Source, disabled)
		} else {
			err = use(p.Source, key, own, iam)
		}
	default:
		err = pgerr.Newf(pgerr.InvalidParameterValue, "the source of S3 credentials must be one of %s", strings.Join(Sources, ", "))
	}
	if err == nil && p.RoleARN != "" {
		options := credentials.STSAssumeRoleOptions{AccessKey: e.AccessKey, SecretKey: e.SecretKey, SessionToken: e.SessionToken, RoleARN: p.RoleARN,
			ExternalID: p.ExternalID, RoleSessionName: "datapunk", Location: stsRegion(p.STS, e.Region)}
		err = use("STS", renew.KeyOf(e.AccessKey, e.SecretKey, e.SessionToken, p.RoleARN, p.ExternalID, p.STS), e.Client,
			&credentials.STSAssumeRole{STSEndpoint: p.STS, Options: options})
	}
	return &e, err
}

var regionalSTS = regexp.MustCompile(`sts(?:-fips)?\.(?:([a-z]+(?:-[a-z]+)+-\d+)\.)?(?:vpce\.)?amazonaws\.com`)

// stsRegion returns the region for which a request to STS is signed. At Amazon it need not be the bucket's.
func stsRegion(address, ofBucket string) string {
	if found := regionalSTS.FindStringSubmatch(address); found != nil {
		ofBucket = found[1]
	}
	return cmp.Or(ofBucket, defaultRegion)
}

// retrieve asks a provider for keys. The library has no limits of its own, and cannot interrupt a profile's credential_process.
func retrieve(ctx context.Context, client *http.Client, provider credentials.Provider) (Keys, time.Time, error) {
	ctx, cancel := context.WithTimeout(ctx, providerTimeout)
	defer cancel()
	transport := cmp.Or(client.Transport, http.DefaultTransport)
	client = &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: roundTripper(func(r *http.Request) (*http.Response, error) {
			response, err := transport.RoundTrip(r)
			if err == nil {
				limitBody(response, 1<<20)
			}
			return response, err
		})}
	var v credentials.Value
	done := make(chan error, 1)
	go func() {
		var err error
		v, err = provider.RetrieveWithCredContext(&credentials.CredContext{Client: client, Context: ctx})
		done <- err
	}()
	select {
	case <-ctx.Done():
		return Keys{}, time.Time{}, context.Cause(ctx)
	case err := <-done:
		if err == nil && (v.AccessKeyID == "" || v.SecretAccessKey == "") { // the requests would be anonymous
			err = errNoKeys
		}
		return Keys{v.AccessKeyID, v.SecretAccessKey, v.SessionToken}, v.Expiration, err
	}
}

var errNoKeys = errors.New("it has no keys")

func limitBody(response *http.Response, n int64) {
	response.Body = http.MaxBytesReader(nil, response.Body, n)
}

// keysError leaves out what may quote a secret: the message of STS, a URL, and a line of a profile.
func keysError(ctx context.Context, source string, err error) error {
	if err == nil {
		return nil
	} else if ctx.Err() != nil {
		return context.Cause(ctx)
	} else if own, ok := errors.AsType[*pgerr.Error](err); ok {
		return own
	}
	code := pgerr.InvalidAuthorizationSpecification
	if e, ok := errors.AsType[*url.Error](err); ok {
		code, err = pgerr.ConnectionFailure, e.Err
	} else if e, ok := errors.AsType[credentials.ErrorResponse](err); ok {
		err = fmt.Errorf("it answered %.60q", e.STSError.Code)
	} else if source == "profile" && err != errNoKeys && !errors.As(err, new(*fs.PathError)) && !strings.Contains(err.Error(), "SSO") {
		err = errors.New("it is missing or invalid")
	}
	return pgerr.Newf(code, "could not get S3 keys from %s: %s", source, strings.ToValidUTF8(err.Error(), "?"))
}

// ErrorOf is the function of that name for a response to the result of WithKeys. If that refuses temporary keys, the error is
// transient, and the next request gets others.
func (e *Endpoint) ErrorOf(r *http.Response) *Error { return e.markStale(ErrorOf(r)) }

func (e *Endpoint) markStale(failure *Error) *Error {
	if failure != nil && e != nil && e.cached != (renew.Key{}) && slices.Contains(staleKeyCodes, failure.Code) {
		temporaryKeys.Reject(e.cached, e.Keys)
		failure.staleKeys = true
	}
	return failure
}

var staleKeyCodes = strings.Fields("ExpiredToken InvalidToken TokenRefreshRequired InvalidAccessKeyId InvalidTokenId")
