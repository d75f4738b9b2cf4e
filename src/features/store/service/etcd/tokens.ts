/**
 * Tokens of etcd's `Authenticate`: a user's name and an end time, with an HMAC under a key in the store. So every member
 * accepts them, also after a restart. The HMAC covers the password's salt, so a new password ends the user's tokens.
 */
import { createHmac, timingSafeEqual } from 'node:crypto'
import type { UserRecord } from '../../../../distributed/store/protocol/store-types.ts'
import type { AuthTable } from '../../../../distributed/store/users/auth-table.ts'

/** Lifetime of a token, in ms. etcd's clients log in again by themselves when theirs is refused. */
export const TOKEN_MS = 60 * 60_000

const FORM = /^(([\w-]{1,342})\.(\d{1,16}))\.([\w-]{43})$/

const macOf = (auth: AuthTable, { password }: UserRecord, claim: string): string =>
  createHmac('sha256', auth.saved.tokenKey).update(password!.salt).update(claim).digest('base64url')

/** @param user - must have a password */
export function tokenFor(auth: AuthTable, user: UserRecord, nowMs: number): string {
  const claim = `${Buffer.from(user.name).toString('base64url')}.${Math.floor(nowMs) + TOKEN_MS}`
  return `${claim}.${macOf(auth, user, claim)}`
}

/** @returns the name of the token's user; null if the token is not valid */
export function userOfToken(auth: AuthTable, token: string, nowMs: number): string | null {
  const [, claim, name, untilMs, mac] = FORM.exec(token) ?? []
  if (claim === undefined || !auth.isEnforced || Number(untilMs) <= nowMs) return null
  const user = auth.users.get(Buffer.from(name!, 'base64url').toString())
  if (user === undefined || user.password === null) return null
  return timingSafeEqual(Buffer.from(macOf(auth, user, claim)), Buffer.from(mac!)) ? user.name : null
}
