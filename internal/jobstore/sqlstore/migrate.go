package sqlstore

import (
	"context"
	"fmt"
)

// Format 1 had the id of a row of River in place of job.taken. Each statement of its nodes names that column, so they can
// neither store nor start a job after this. River's tables stay, since a program's own River may have used them.
const fromFormat1 = `
UPDATE snakepit.job SET run = coalesce((SELECT %s * 1000000 FROM snakepit.river_job WHERE id = run), %d) WHERE state = 'running';
DELETE FROM snakepit.river_job WHERE kind = 'snakepit_run';
ALTER TABLE snakepit.job RENAME COLUMN run TO taken;
ALTER TABLE snakepit.job ADD COLUMN tool TEXT NOT NULL DEFAULT '';
ALTER TABLE snakepit.job ADD COLUMN parent BIGINT NOT NULL DEFAULT 0;
UPDATE snakepit.job SET tool = coalesce(%s, '');
ALTER TABLE snakepit.store ADD COLUMN set_back BIGINT NOT NULL DEFAULT 0;
UPDATE snakepit.store SET format = 2;` + historyTables

const sharedFromFormat1 = `
ALTER TABLE snakepit.store ADD PRIMARY KEY (format);
ALTER TABLE snakepit.job ALTER COLUMN id TYPE TEXT COLLATE "C";
ALTER TABLE snakepit.inbox ADD COLUMN unreadable BOOLEAN NOT NULL DEFAULT false;` + commitsTable

// migrate turns format 1 into format 2. No node holds a running job then, so each is rescued.
func (s statements) migrate(ctx context.Context) error {
	if !s.isShared {
		const tool = `CASE WHEN json_valid(detail) THEN detail ->> '$.tool' END`
		return s.execAll(ctx, fmt.Sprintf(fromFormat1, "unixepoch(created_at)", longAgo, tool))
	}
	const tool = `substring(detail FROM '"tool":"([^"]*)"')` // PostgreSQL's JSON refuses the NUL that an error may have.
	return s.execAll(ctx, sharedFromFormat1+";"+fmt.Sprintf(fromFormat1, "floor(extract(epoch FROM created_at))", longAgo, tool))
}
