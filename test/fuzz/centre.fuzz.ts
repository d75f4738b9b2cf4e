import { CENTRE_CALLS } from '../../src/features/centre/service/protocol/audited.ts'
import { parseAssignment, parseReport } from '../../src/features/centre/service/protocol/parse.ts'
import { findNodeProblems } from '../../src/features/centre/service/server/node-problems.ts'
import { assert, StackError } from '../../src/stack/base/errors.ts'
import type { FuzzTarget } from './target.ts'

const RELEASE = { kind: 'module', name: 'a', version: '1', digest: '0'.repeat(64), bytes: 9, signature: 's' }
const ASSIGNMENT = {
  id: 'a',
  values: { a: [{}] },
  local: ['tcp'],
  packages: [RELEASE],
  onTrial: false,
  restart: 0,
}
const REPORT = {
  ...{
    name: 'n1',
    life: 1,
    version: '1',
    address: null,
    labels: { a: 'b' },
    own: { links: [{}] },
    seen: 'a',
  },
  ...{ applied: null, packages: { a: 'b' }, pending: ['arena'], refused: 'no', serving: true },
  health: { problems: ['full'], calls: 1, errors: 0 },
}

const target = (name: string, seed: object, act: (text: string) => void): FuzzTarget => ({
  name,
  seeds: [Buffer.from(JSON.stringify(seed))],
  run(input) {
    try {
      act(Buffer.from(input).toString())
      return 'accepted'
    } catch (error) {
      if (!(error instanceof StackError)) throw error
      return error.message.slice(0, 36)
    }
  },
})

export const targets: readonly FuzzTarget[] = [
  target('centre-report', REPORT, text => {
    const report = parseReport(text)
    assert(!report.name.includes('/'), 'a name stays within its key of the store')
    const node = { name: report.name, groups: [], own: {}, report, reportedMs: 0, isPresent: true }
    findNodeProblems(node, parseAssignment(JSON.stringify(ASSIGNMENT)), {
      usualVersion: '1',
      hasDuplicate: false,
      isExpected: false,
    })
  }),
  target('centre-assignment', ASSIGNMENT, text => {
    for (const { digest } of parseAssignment(text).packages)
      assert(/^\w{64}$/.test(digest), 'a digest is safe as the name of a file')
  }),
  target('centre-command', { group: 'web', key: 'tcp', value: 'x' }, request => {
    for (const { rule } of CENTRE_CALLS)
      assert(
        rule?.detail({ name: 'config.set', user: '', request })?.['value'] === undefined,
        'no value is logged',
      )
  }),
]
