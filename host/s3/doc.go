// Package s3 lets an embedded host write backups to s3://BUCKET/PREFIX:
//
//	sp, err := embed.Start(ctx, embed.Config{File: "snakepit.yaml", S3: s3.Driver()})
//
// It brings the AWS SDK for Go into the program, which host/embed alone doesn't. The SDK finds the key, the region
// and the endpoint in the AWS_ variables of the process, and in its other usual places.
//
// This package is for programs that use Snakepit.
package s3
