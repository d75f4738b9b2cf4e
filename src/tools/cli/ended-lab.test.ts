import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { runInProcess } from '../../../test/support/cli/in-process.ts'
import { ownOrigin } from '../../lab/state/foreign-lab.ts'
import { LabDirectory } from '../../lab/state/lab-directory.ts'
import { noteEnd } from '../../lab/state/launcher-state.ts'
import { recordOf } from '../../lab/state/marks.ts'
import { ORIGIN_FILE } from '../../node/base/lab-origin.ts'

const [ENDED, FOREIGN] = ['the lab old ended at', 'the lab far was started on the machine login2']
let state: string

beforeEach(() => {
  state = mkdtempSync(join(tmpdir(), 'putnext-ended-'))
  vi.stubEnv('PUTNEXT_STATE_DIR', state)
  noteEnd(new LabDirectory('old'), 'its launcher has gone')
  const [far, owner] = [new LabDirectory('far'), recordOf(process.pid)!]
  far.claim({ kind: 'lab', name: 'far', id: 'x', ...owner }, owner)
  writeFileSync(
    join(far.path, ORIGIN_FILE),
    JSON.stringify({ ...ownOrigin(), host: 'login2', boot: 'other' }),
  )
})
afterEach(() => {
  vi.unstubAllEnvs()
  rmSync(state, { recursive: true })
})

it.each([
  ['lab status other', [ENDED, FOREIGN]],
  ['lab fault cut a--b', [ENDED, FOREIGN]],
  ['node status n1', [FOREIGN]],
  ['node status ./none.sock', [FOREIGN]],
  ['node status old/n1', [ENDED, FOREIGN]],
  ['node check none.yaml', []],
])('"%s" names the labs that may be meant', async (line, reasons) => {
  const { code, stderr } = await runInProcess({ PUTNEXT_STATE_DIR: state }, ...line.split(' '))
  expect(code).not.toBe(0)
  expect(
    [ENDED, FOREIGN].filter(reason => stderr.includes(reason)),
    stderr,
  ).toEqual(reasons)
})
