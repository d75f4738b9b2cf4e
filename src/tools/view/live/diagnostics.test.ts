import { expect, it } from 'vitest'
import { marked } from '../../../../test/support/timeline-entries.ts'
import { NOT_CHOSEN } from '../../../stack/inet/custom/replacement.ts'
import { warningDiagnostic } from './diagnostics.ts'

const logged = (event: string, detail: string) =>
  warningDiagnostic(marked(0, 1, `${event}: ${detail}`, { kind: 'log', event, detail }), [])

it("only events about a user's module are mistakes", () => {
  expect(logged('module.leak', 'a block is lost')).toMatchObject({
    text: 'n1: a block is lost',
    hint: expect.stringContaining('module check'),
  })
  expect(logged('module.unused', `mine does not run: ${NOT_CHOSEN}`)).toBeNull()
  expect(logged('module.unused', 'autopush.tap0 names no driver')).not.toBeNull()
  expect(logged('link.down', 'eth0')).toBeNull()
  expect(warningDiagnostic(marked(0, 1, 'its packets are captured', { kind: 'log' }), [])).toBeNull()
})
