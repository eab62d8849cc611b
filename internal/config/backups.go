package config

import (
	"github.com/snakepit-go/snakepit/internal/files"
)

func checkBackupDir(v any) (err error) {
	if dir, _ := v.(string); files.IsBucketURL(dir) {
		_, err = files.ParseBucketURL(dir)
	}
	return err
}

func (r *rules) judgeBackups(d *draft) {
	s := &d.values
	if s.BackupKMSKey != "" {
		d.derive("backup_encryption", "aws:kms", "backup_kms_key")
		if s.BackupEncryption != "aws:kms" {
			r.reader.fault(d.origins["backup_kms_key"], "backup_kms_key", "it needs backup_encryption: aws:kms")
		}
	}
	if s.BackupDir != "" && !files.IsBucketURL(s.BackupDir) && s.BackupEncryption != "bucket" {
		r.warn(d, "backup_encryption", "backup_encryption", "backup_dir is a folder, whose backups aren't encrypted")
	}
}
