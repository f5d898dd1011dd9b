package s3

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/minio/minio-go/v7/pkg/signer"
)

// Amazon is the URL that stands for all regions of Amazon's own service.
const Amazon = "https://s3.amazonaws.com"

const (
	defaultRegion  = "us-east-1"
	expressService = signer.ServiceTypeS3Express
)

// ForBucket returns the endpoint with the address style that its provider prefers, and with the region that its URL names.
func (e Endpoint) ForBucket(bucket string) (*Endpoint, error) {
	u, err := ParseEndpoint(e.URL)
	if err != nil {
		return nil, err
	}
	e.VirtualHost, e.Region = s3utils.IsVirtualHostSupported(*u, bucket), cmp.Or(e.Region, s3utils.GetRegionFromURL(*u))
	u.Host = strings.TrimSuffix(u.Host, map[string]string{"http": ":80", "https": ":443"}[u.Scheme]) // a proxy would drop it from the signed Host
	switch zone := zoneOf(bucket); {
	case s3utils.IsAmazonOutpostsEndpoint(*u):
		e.service = signer.ServiceTypeS3Outposts
	case e.Region == "" || !s3utils.IsAmazonEndpoint(*u) || s3utils.IsAmazonFIPSEndpoint(*u) || s3utils.IsAmazonPrivateLinkEndpoint(*u):
	case zone != "":
		e.service, u.Host = expressService, "s3express-"+zone+".dualstack."+e.Region+".amazonaws.com"
	default:
		u.Host = amazonHost(e.Region)
	}
	e.URL = u.String()
	return &e, nil
}

func amazonHost(region string) string {
	switch {
	case strings.HasPrefix(region, "us-iso-"):
		return "s3." + region + ".c2s.ic.gov"
	case strings.HasPrefix(region, "us-isob-"):
		return "s3." + region + ".sc2s.sgov.gov"
	case strings.HasPrefix(region, "cn-"):
		return "s3.dualstack." + region + ".amazonaws.com.cn"
	}
	return "s3.dualstack." + region + ".amazonaws.com"
}

// FindRegion asks where a bucket is. A refusal often names the region too.
func FindRegion(get Getter) (region string, err error) {
	err = get(url.Values{"location": {""}}, DecodeInto(&region))
	if e, ok := errors.AsType[*Error](err); ok && e.Code != "NoSuchBucket" && (!e.Transient() || e.Status == http.StatusNotImplemented) {
		region, err = e.Region, nil
	}
	if region = strings.TrimSpace(region); region == "EU" {
		region = "eu-west-1"
	}
	return cmp.Or(region, defaultRegion), err
}
