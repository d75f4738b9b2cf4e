import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { Prng } from '../../../stack/base/prng.ts'
import { type AuthChange, AuthChangeKind as Kind, type UserRecord } from '../protocol/store-types.ts'
import { rangeEnd } from '../state/history.ts'
import { AuthTable } from './auth-table.ts'
import { authCommand } from './commands.ts'
import { Permit, type StoreCaller } from './permit.ts'
import { KeyRights, type KeySpan } from './rights.ts'

const random = new Prng(1)
const password = { cost: 1, salt: new Uint8Array(16), hash: new Uint8Array(32) }
const add = (name: string, more: Partial<UserRecord> = {}): AuthChange => ({
  kind: Kind.ADD_USER,
  user: { name, password, roles: [], ...more },
})
const ENFORCE: AuthChange = { kind: Kind.ENFORCE, isEnforced: true }
const after = (start: AuthTable, ...changes: AuthChange[]): AuthTable =>
  changes.reduce((people, change) => people.apply(authCommand(random, change)), start)
const enforced = after(AuthTable.NONE, add('alice', { roles: ['root'] }), add('bob'), ENFORCE)

describe('store/users', () => {
  it('a command that is sent again takes effect once', () => {
    const command = authCommand(random, add('carol'))
    const removed = after(enforced.apply(command), { kind: Kind.REMOVE_USER, removedUser: 'carol' })
    expect(removed.apply(command)).toBe(removed)
  })

  it.each<[string, AuthChange]>([
    ['no-administrator', { kind: Kind.REMOVE_USER, removedUser: 'alice' }],
    ['no-administrator', { kind: Kind.REVOKE_ROLE, revoked: { user: 'alice', role: 'root' } }],
    ['no-administrator', { kind: Kind.REPLACE_RECORDS, records: { isEnforced: true, users: [], roles: [] } }],
    ['name-invalid', add('a\nb')],
    ['name-invalid', add('a'.repeat(65))],
    ['password-cost', add('carol', { password: { ...password, cost: 30 } })],
    ['roles-limit', add('carol', { roles: Array.from({ length: 33 }, (_, i) => `g${i}`) })],
  ])('refuses with %s', (reason, change) => {
    expect(() => after(enforced, change)).toThrow(expect.objectContaining({ reason }))
  })

  it('all records together have a limit', () => {
    const permit = (i: number): AuthChange => ({
      kind: Kind.PERMIT,
      permitted: {
        role: 'root',
        permission: { key: `${i}`.padEnd(65_000), end: '', reads: true, writes: false },
      },
    })
    const many = Array.from({ length: 50 }, (_, i) => permit(i))
    expect(() => after(enforced, ...many)).toThrow(expect.objectContaining({ reason: 'people-full' }))
  })

  it('a host becomes a user only if that user has no password', () => {
    const people = after(enforced, add('api.example', { password: null }))
    const userOf = (caller: StoreCaller) => new Permit(people, caller, () => []).user
    expect(userOf({ kind: 'host', name: 'alice' })).toBeNull()
    expect(userOf({ kind: 'host', name: 'api.example' })).toBe('api.example')
    expect(userOf({ kind: 'person', name: 'alice' })).toBe('alice')
  })

  it('a range is permitted exactly if each of its keys is', async () => {
    const key = fc.constantFrom('a', 'a\0', 'b', 'c', 'd')
    const has = (span: KeySpan, one: string): boolean =>
      one >= span.key && one < (rangeEnd(span.key, span.end) ?? '~')
    const span = fc
      .record({ key, end: fc.oneof(key, fc.constantFrom('', '\0')) })
      .filter(one => has(one, one.key))
    const keys = ['a', 'b', 'c', 'd'].flatMap(one => [one, `${one}\0`, `${one}\0\0`, `${one}x`])
    await fc.assert(
      fc.property(fc.array(span, { maxLength: 4 }), span, (spans, asked) => {
        const rights = new KeyRights(spans.map(one => ({ ...one, reads: true, writes: false })))
        const isCovered = keys.every(one => !has(asked, one) || spans.some(given => has(given, one)))
        expect([rights.mayRead(asked), rights.mayWrite(asked)]).toEqual([isCovered, false])
      }),
      { numRuns: 1_000 },
    )
  })
})
