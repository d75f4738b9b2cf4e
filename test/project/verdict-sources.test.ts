/** A new counter of lack of memory, or a new way to log failed code, must reach the verdict. */
import { readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, it } from 'vitest'
import { DROP_COUNTERS } from '../../src/stack/streams/health/drops.ts'
import { ROOT } from './tree.ts'

const SHORTAGE = /'((?:[a-z-]+-)?(?:no-buffers|no-memory|no-blocks|pressure))'/g

/** Folders whose counters belong to a part in another folder. */
const OWNERS: Readonly<Record<string, string>> = {
  'stack/inet': 'stack/inet/ip',
  'stack/inet/balancer': 'stack/inet/ip',
  'stack/inet/custom': 'stack/inet/ip',
  'stack/inet/ip/fragments': 'stack/inet/ip',
  'stack/inet/ip/input': 'stack/inet/ip',
  'stack/inet/ip/output': 'stack/inet/ip',
  'stack/inet/tcp': 'stack/inet/tcp/stream',
  'stack/inet/tcp/receive': 'stack/inet/tcp/stream',
  'stack/inet/tcp/recover': 'stack/inet/tcp/stream',
  'stack/inet/tcp/send': 'stack/inet/tcp/stream',
  'stack/inet/tunnel': 'stack/inet/ip',
}

/** Shortages that lose no packet in silence. */
const HARMLESS = [
  // The work is tried again.
  'distributed/rpc/client no-buffers',
  'distributed/trust/tls no-buffers',
  'node/gateway/relay no-blocks',
  'stack/socket/net no-memory',
  // The caller gets an error.
  'distributed/rpc record-no-buffers',
  'distributed/rpc/xdr xdr-no-buffers',
  'stack/inet/tcp/close no-memory',
  'stack/kernel no-memory',
  'stack/transport no-memory',
  // The memory is that of an attached program, whose own counters show it.
  'stack/ipc no-buffers',
]

const sources = ['stack', 'node', 'distributed'].flatMap(floor =>
  readdirSync(join(ROOT, 'src', floor), { recursive: true, encoding: 'utf8' })
    .filter(path => /(?<!\.test)\.ts$/.test(path))
    .map(path => ({ path: join(floor, path), text: readFileSync(join(ROOT, 'src', floor, path), 'utf8') })),
)

const has = (folder: string, pattern: RegExp): boolean =>
  sources.some(({ path, text }) => dirname(path) === folder && pattern.test(text))

it('each counter of lack of memory is watched or counted for the verdict', () => {
  const uncovered = sources.flatMap(({ path, text }) =>
    [...text.matchAll(SHORTAGE)].flatMap(([, name]) => {
      const folder = dirname(path)
      const isWatched =
        name! in DROP_COUNTERS && has(OWNERS[folder] ?? folder, /drops\.watch\(|DROP_COUNTERS/)
      const isCounted = has(folder, /(?:count|report)\(NO_MEMORY/)
      return isWatched || isCounted || HARMLESS.includes(`${folder} ${name}`) ? [] : `${path} ${name}`
    }),
  )
  expect(uncovered).toEqual([])
})

it('only the record of failures logs failed code', () => {
  const logs = /(?:event|events\.add)\(\s*'\w+',[^,]*'stream\.(?:module|close)-fault'/
  expect(sources.filter(({ text }) => logs.test(text)).map(({ path }) => path)).toEqual([
    'stack/checks/code-failure.ts',
  ])
})
