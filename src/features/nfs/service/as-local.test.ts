// @module-tag long
/** Calls drawn by a seed give the same through the server as on the local file system, for two users and root. */

import { fork } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { setAcl } from '../../../../test/support/nfs/acl.ts'
import { FileSite } from '../../../../test/support/nfs/file-site.ts'
import { type PathCall, PathCalls } from '../../../../test/support/nfs/path-calls.ts'
import { Prng } from '../../../stack/base/prng.ts'
import { titleWithSkipReason } from '../../../stack/host/testing/requirements.ts'

const SEED = Number(process.env['NFS_SEED'] ?? 1)
const CALLS = 500
const TEAM = 3_000
const GROUPS = new Map([
  [1_000, [TEAM]],
  [1_001, []],
  [0, []],
])
/** Before each call, every file has this time. So the times that a call changes show. */
const LONG_AGO = 1_000_000
const TOPS = ['open', 'sticky', 'team', 'listed']
const MODES = [0o777, 0o777, 0o775, 0o755, 0o666, 0o660, 0o600, 0o444, 0o311, 0o4777, 0o2775, 0o6755, 0o1777]
const KINDS =
  'create create mkdir symlink link rename rename unlink rmdir write write truncate read list chmod chown times'

function prepare(root: string): void {
  fs.chmodSync(root, 0o755)
  for (const [at, top] of TOPS.entries()) {
    fs.mkdirSync(join(root, top, 'd'), { recursive: true })
    for (const [name, uid, mode] of [
      ['a', 1_000, 0o6777],
      ['b', 1_001, 0o2664],
      ['d/a', 0, 0o4766],
    ] as const) {
      fs.writeFileSync(join(root, top, name), name)
      fs.chownSync(join(root, top, name), uid, TEAM)
      fs.chmodSync(join(root, top, name), mode)
    }
    fs.chmodSync(join(root, top, 'd'), 0o777)
    fs.chownSync(join(root, top), 0, TEAM)
    fs.chmodSync(join(root, top), [0o777, 0o1777, 0o2777, 0o770][at]!)
  }
  // User 1001 may do more here than the group, whose bits in the mode are the list's mask.
  setAcl(join(root, 'listed'), 'access', 1_001, 0o7, 0o5)
  setAcl(join(root, 'listed'), 'default', 1_001, 0o7, 0o4)
  setAcl(join(root, 'listed/d/a'), 'access', 1_001, 0o6, 0o4)
}

/** Describes every file, and sets its times back. */
function stateOf(root: string): string[] {
  const timeText = (ms: number): string => (ms > 1e12 ? 'now' : `${ms}`)
  const lines: string[] = []
  const visit = (path: string): void => {
    const own = join(root, path)
    const stats = fs.lstatSync(own)
    const { mode, uid, gid, nlink, atimeMs, mtimeMs } = stats
    const text = stats.isFile() ? fs.readFileSync(own, 'latin1') : ''
    lines.push(
      `${path} ${mode.toString(8)} ${uid}:${gid} ${nlink} ${timeText(atimeMs)} ${timeText(mtimeMs)} ${text}`,
    )
    if (stats.isDirectory()) for (const name of fs.readdirSync(own).sort()) visit(`${path}/${name}`)
    fs.lutimesSync(own, LONG_AGO, LONG_AGO)
  }
  for (const path of TOPS) visit(path)
  return lines
}

function draw(prng: Prng): PathCall {
  const pick = <T>(values: readonly T[]): T => values[(prng.int32() >>> 0) % values.length]!
  const call = pick(KINDS.split(' '))
  const uid = pick([1_000, 1_000, 1_001, 1_001, 0])
  // Only "s" is ever a symbolic link, and only calls that do not follow one get that name.
  const isLink =
    call === 'symlink' || (/link|rename|chown|times/.test(call) && pick([true, false, false, false]))
  const names = isLink ? ['s'] : /dir|list/.test(call) ? ['d', 'd', 'e', 'e', 'a'] : ['a', 'a', 'b', 'c', 'd']
  const location = (): string => `${pick(TOPS)}${pick(['', '', '', '/d'])}/${pick(names)}`
  const numbers: Record<string, [number, number]> = {
    chown: pick([
      [-1, TEAM],
      [-1, uid],
      [uid, -1],
      [1_000, 1_001],
      [1_001, TEAM],
    ]),
    times: [pick([5, 6]), pick([7, 8])],
    write: [pick([0, 3, 9]), 0],
    truncate: [pick([0, 2, 20]), 0],
  }
  const [a, b] = numbers[call] ?? [pick(MODES), 0]
  return { call, uid, gids: GROUPS.get(uid)!, path: location(), other: location(), a, b }
}

it.runIf(process.getuid?.() === 0)(
  titleWithSkipReason(
    `nfs/as-local: ${CALLS} calls of seed ${SEED} (NFS_SEED)`,
    process.getuid?.() === 0 ? '' : 'not root',
  ),
  async () => {
    const site = new FileSite()
    const local = fs.mkdtempSync(join(tmpdir(), 'putnext-local-'))
    const child = fork(join(import.meta.dirname, '../../../../test/support/nfs/local-user.mjs'), [local], {
      execArgv: [],
    })
    onTestFinished(async () => {
      child.kill()
      fs.rmSync(local, { recursive: true })
      await site.end()
    })
    for (const root of [local, site.directory]) {
      prepare(root)
      stateOf(root)
    }
    await site.start()
    const users = new Map<number, PathCalls>()
    for (const [uid, gids] of GROUPS) {
      const client = await site.client(uid, uid, gids)
      users.set(uid, new PathCalls(client.nfs, await site.root(client)))
    }
    const prng = new Prng(SEED)
    const seen = new Set<string>()
    for (let i = 0; i < CALLS; i++) {
      const call = draw(prng)
      child.send(call)
      const [[wanted], result] = await Promise.all([once(child, 'message'), users.get(call.uid)!.make(call)])
      const label = `call ${i}: ${JSON.stringify(call)}`
      expect(result, label).toBe(wanted)
      expect(stateOf(site.directory), label).toEqual(stateOf(local))
      seen.add(/^E[A-Z]+$/.test(result) ? result : call.call)
    }
    // Each kind of call has succeeded, and each common error has occurred.
    expect([...seen]).toEqual(
      expect.arrayContaining([
        ...KINDS.split(' '),
        'EACCES',
        'EPERM',
        'EEXIST',
        'ENOENT',
        'ENOTDIR',
        'EISDIR',
        'ENOTEMPTY',
      ]),
    )
  },
)
