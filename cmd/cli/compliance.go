package cli

import (
	"bytes"
	"cmp"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/feature/security/compliance/bundle"
	"datapunk/internal/durable"
)

const complianceUsage = `usage: datapunk compliance keygen KEY
       datapunk compliance export FILE --key KEY --framework NAME [--from TIME] [--to TIME] [--url URL]
       datapunk compliance verify FILE --key KEY.pub`

// complianceCommand is the group of commands that make and verify evidence bundles. The server never sees the signing key.
func complianceCommand(args []string) error {
	return cmp.Or(parseFlags(newFlags("compliance"), args), errors.New(complianceUsage))
}

// complianceFile parses flags on both sides of one operand.
func complianceFile(flags *flag.FlagSet, args []string, required ...*string) (string, error) {
	err := parseFlags(flags, args)
	file := flags.Arg(0)
	if err == nil && file != "" {
		err = parseFlags(flags, flags.Args()[1:])
	}
	for _, value := range append(required, &file) {
		if err == nil && (*value == "" || flags.NArg() > 0) {
			err = errors.New(complianceUsage)
		}
	}
	return file, err
}

// writeExclusive never replaces a file, and leaves none if it fails.
func writeExclusive(path string, data []byte, mode fs.FileMode) error {
	f, err := durable.CreateUnique(path, mode)
	if err != nil {
		return err
	}
	defer f.Discard()
	if _, err := f.Write(data); err != nil {
		return err
	}
	return f.CommitNew()
}

func generateSigningKey(args []string) error {
	flags := newFlags("compliance keygen")
	path, err := complianceFile(flags, args)
	if err != nil {
		return err
	}
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		return err
	}
	privateDER, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		return err
	}
	publicDER, err := x509.MarshalPKIXPublicKey(public)
	if err != nil {
		return err
	}
	if err := writeExclusive(path, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: privateDER}), 0o600); err != nil {
		return err
	}
	if err := writeExclusive(path+".pub", pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: publicDER}), 0o644); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	fmt.Printf("wrote %s and %[1]s.pub\n", path)
	return nil
}

func readSigningKey[K ~[]byte](path, kind string, parse func([]byte) (any, error)) (K, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	if block, _ := pem.Decode(text); block != nil {
		parsed, err := parse(block.Bytes)
		if key, ok := parsed.(K); ok && err == nil {
			return key, nil
		}
	}
	return nil, fmt.Errorf("%s is not an Ed25519 %s key in PEM format", path, kind)
}

func exportEvidence(args []string) error {
	flags := newFlags("compliance export")
	url := flags.String("url", nearby(), "the node, role and database, as psql would find them")
	keyPath := flags.String("key", "", "the private key")
	framework := flags.String("framework", "", "cis, gdpr, hipaa, pci or soc2")
	from := flags.String("from", "-infinity", "the start of the period for changes, backups and erasures")
	to := flags.String("to", "now", "its end, which is excluded")
	path, err := complianceFile(flags, args, keyPath, framework)
	if err != nil {
		return err
	}
	key, err := readSigningKey[ed25519.PrivateKey](*keyPath, "private", x509.ParsePKCS8PrivateKey)
	if err != nil {
		return err
	}
	files, err := collectEvidence(*url, []byte(*framework), []byte(*from), []byte(*to))
	if err != nil {
		return err
	}
	data, err := bundle.Sign(files, time.Now(), key)
	if err != nil {
		return err
	}
	if err := writeExclusive(path, data, 0o600); err != nil {
		return err
	}
	fmt.Printf("wrote %d documents to %s\n", len(files), path)
	return nil
}

func collectEvidence(url string, args ...[]byte) (map[string][]byte, error) {
	ctx, stop := interruptible()
	defer stop()
	conn, err := pgconn.Connect(ctx, url)
	if err != nil {
		return nil, err
	}
	defer conn.Close(ctx)
	result := conn.ExecParams(ctx, "SELECT name, content, error FROM pg_datapunk.compliance_evidence($1, $2, $3)", args, nil, nil, nil).Read()
	files := map[string][]byte{}
	for _, row := range result.Rows {
		name := string(row[0])
		if len(row[2]) > 0 {
			fmt.Fprintf(os.Stderr, "warning: %s is not available: %s\n", name, row[2])
			files[name+".unavailable.txt"] = row[2]
			continue
		}
		var text bytes.Buffer
		if err := json.Indent(&text, row[1], "", "  "); err != nil {
			return nil, err
		}
		files[name+".json"] = text.Bytes()
	}
	return files, result.Err
}

func verifyEvidence(args []string) error {
	flags := newFlags("compliance verify")
	keyPath := flags.String("key", "", "the signer's public key")
	path, err := complianceFile(flags, args, keyPath)
	if err != nil {
		return err
	}
	key, err := readSigningKey[ed25519.PublicKey](*keyPath, "public", x509.ParsePKIXPublicKey)
	if err != nil {
		return err
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	archive, err := bundle.Verify(data, key)
	if err != nil {
		return err
	}
	fmt.Printf("the signature of %s is valid: %d documents\n", path, len(archive.File))
	return nil
}
