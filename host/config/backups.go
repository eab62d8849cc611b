package config

import (
	"errors"
	"regexp"

	"github.com/snakepit-go/snakepit/internal/files"
)

func checkBackupDir(v any) (err error) {
	if dir, _ := v.(string); files.IsBucketURL(dir) {
		_, err = files.ParseBucketURL(dir)
	}
	return err
}

var backupEncryption = regexp.MustCompile(`^(|AES256|aws:kms|aws:kms=[[:graph:]]+)$`)

func checkBackupEncryption(v any) error {
	if text, _ := v.(string); !backupEncryption.MatchString(text) {
		return errors.New("want AES256, aws:kms or aws:kms=KEY")
	}
	return nil
}

func (r *rules) judgeBackups(d *draft) {
	const on = true
	switch s := &d.values; {
	case files.IsBucketURL(s.BackupDir):
		d.derive("backup_memory", on, "backup_dir")
	case s.BackupDir != "" && s.BackupEncryption != "":
		r.warn(d, "backup_encryption", "backup_encryption", "backup_dir is a folder, whose backups aren't encrypted")
	}
}
