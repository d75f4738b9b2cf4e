/** The recordings that a release wrote, as `putnext view` reads them. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { expect, it } from 'vitest'
import type { TimelineEntry } from '../../src/node/watch/entries.ts'
import { recordingFeed } from '../../src/tools/view/recording-feed.ts'
import { HERE, inTemporaryFolder, unpack } from './files.mjs'

const IN_ALL = ['counts', 'fault', 'mark', 'packet']

it.each([
  ['0.3.0', 'lab.jsonl', ['finding', 'plumbing']],
  ['0.3.0', 'lab.jsonl.gz', ['finding', 'plumbing']],
  ['0.4.0', 'lab.jsonl.gz', ['connection', 'finding', 'plumbing', 'queue']],
  ['0.4.0', 'simulated.jsonl.gz', ['connection']],
  ['0.5.0', 'lab.jsonl.gz', ['connection', 'finding', 'plumbing', 'queue', 'tunnel']],
  ['0.6.0', 'lab.jsonl.gz', ['connection', 'finding', 'plumbing', 'queue']],
])('%s: %s gives its outline and every entry', (version, name, otherTypes) =>
  inTemporaryFolder(async folder => {
    await unpack(join(HERE, version, 'data/recordings/written.tar.gz'), folder)
    const bytes = readFileSync(join(folder, name))
    const text = (name.endsWith('.gz') ? gunzipSync(bytes) : bytes).toString()
    const [header, ...written] = text
      .trimEnd()
      .split('\n')
      .map(line => JSON.parse(line))

    const warnings: string[] = []
    const entries: TimelineEntry[] = []
    const feed = await recordingFeed(join(folder, name), { onProgress() {}, warn: one => warnings.push(one) })
    await feed.run(some => entries.push(...some), new AbortController().signal)

    expect(warnings).toEqual([])
    expect(feed.outline).toMatchObject(header.outline)
    expect(entries).toMatchObject(written)
    expect(new Set(entries.map(({ type }) => type))).toEqual(new Set([...IN_ALL, ...otherTypes]))
  }),
)
