/** Logins, tokens, and commands that change users. */

import { XdrBytes } from '../../src/distributed/rpc/xdr/bytes.ts'
import { XdrError } from '../../src/distributed/rpc/xdr/error.ts'
import { StoreRefusal } from '../../src/distributed/store/protocol/refusal.ts'
import {
  type AuthChange,
  authCommandXdr,
  AuthChangeKind as Kind,
} from '../../src/distributed/store/protocol/store-types.ts'
import { AuthTable } from '../../src/distributed/store/users/auth-table.ts'
import { authCommand } from '../../src/distributed/store/users/commands.ts'
import { newKey } from '../../src/distributed/trust/certificates/keys.ts'
import { makeRequest } from '../../src/distributed/trust/certificates/request.ts'
import { tokenFor, userOfToken } from '../../src/features/store/service/etcd/tokens.ts'
import { parseLogin } from '../../src/features/trust/service/authority/logins.ts'
import { assert, StackError } from '../../src/stack/base/errors.ts'
import { Prng } from '../../src/stack/base/prng.ts'
import { toPem } from '../../src/stack/base/text/pem.ts'
import type { FuzzTarget } from './target.ts'

const xdr = new XdrBytes()
const user = {
  name: 'alice',
  roles: ['root'],
  password: { cost: 15, salt: new Uint8Array(16), hash: new Uint8Array(32) },
}
const records = { isEnforced: true, users: [user], roles: [{ name: 'shop', permissions: [] }] }
const people = new AuthTable({ records, revision: 1n, tokenKey: new Uint8Array(32), recent: [] })
const token = tokenFor(people, user, 0)
const request = toPem('CERTIFICATE REQUEST', makeRequest(newKey('ed25519'), 'ticket'))
const CHANGES: readonly AuthChange[] = [
  { kind: Kind.ADD_USER, user: { ...user, name: 'bob' } },
  { kind: Kind.REVOKE_ROLE, revoked: { user: 'alice', role: 'root' } },
  {
    kind: Kind.PERMIT,
    permitted: { role: 'shop', permission: { key: 'a', end: 'b', reads: true, writes: false } },
  },
  { kind: Kind.REPLACE_RECORDS, records },
]

export const targets: readonly FuzzTarget[] = [
  {
    name: 'people-login',
    seeds: [Buffer.from(JSON.stringify({ name: 'alice', password: 'secret', lifetimeMs: 5_000, request }))],
    run(input) {
      try {
        parseLogin(Buffer.from(input).toString())
        return 'accepted'
      } catch (error) {
        if (!(error instanceof StackError)) throw error
        return error.message.slice(0, 30)
      }
    },
  },
  {
    name: 'people-token',
    seeds: [Buffer.from(token)],
    run(input) {
      const given = Buffer.from(input).toString('latin1')
      const name = userOfToken(people, given, 0)
      assert((name !== null) === (given === token), 'only the issued token is accepted')
      return name ?? 'refused'
    },
  },
  {
    name: 'people-command',
    seeds: CHANGES.map(change => Buffer.from(xdr.encode(authCommandXdr, authCommand(new Prng(1), change)))),
    run(input) {
      try {
        const next = people.apply(xdr.decode(authCommandXdr, input))
        assert(!next.isEnforced || next.hasAdministrator, 'enforced permissions have an administrator')
        return 'accepted'
      } catch (error) {
        // Any other exception would stop every member that applies the command.
        if (error instanceof StoreRefusal) return error.reason
        if (error instanceof XdrError) return 'malformed'
        throw error
      }
    },
  },
]
