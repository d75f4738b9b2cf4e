import { createHash } from 'node:crypto'
import { describe, expect, it } from 'vitest'
import { Prng } from '../../../../stack/base/prng.ts'
import { makeTestRuntime } from '../../../../stack/checks/testing/runtime.ts'
import { LoginThrottle } from './login-throttle.ts'
import { PasswordVerifier } from './password-verifier.ts'
import { hashPassword, isPassword, type Scrypt, scryptOnThread } from './passwords.ts'

const quick: Scrypt = async (password, salt) => createHash('sha256').update(salt).update(password).digest()

/** A desk whose hashes are cheap and recorded. */
async function makeDesk() {
  const alice = { name: 'alice', roles: [], password: await hashPassword(quick, new Prng(1), 'secret') }
  const seen = { costs: [] as number[], running: 0, most: 0 }
  const verifier = new PasswordVerifier(makeTestRuntime().runtime, async (password, salt, cost) => {
    seen.costs.push(cost)
    seen.most = Math.max(seen.most, ++seen.running)
    const hash = await quick(password, salt, cost)
    seen.running--
    return hash
  })
  const attempt = (name: string, password: string, address: string): Promise<string> =>
    verifier
      .check({ name, password, address }, () => (name === 'alice' ? alice : undefined))
      .then(
        user => user?.name ?? 'wrong',
        () => 'wait',
      )
  return { seen, attempt }
}

describe('service/users', () => {
  it('RFC 7914: a hash is scrypt with r = 8 and p = 1', async () => {
    const hash = '7023bdcb3afd7348461c06cd81fd38ebfda8fbba904f8e3ea9b543f6545da1f2'
    const stored = { cost: 14, salt: Buffer.from('SodiumChloride'), hash: Buffer.from(hash, 'hex') }
    expect(await isPassword(scryptOnThread, stored, 'pleaseletmein')).toBe(true)
  })

  it('an unknown user costs the same hash as a known one', async () => {
    const { seen, attempt } = await makeDesk()
    expect([await attempt('alice', 'x', '10.0.0.1'), await attempt('nemo', 'x', '10.0.0.1')]).toEqual([
      'wrong',
      'wrong',
    ])
    expect(seen.costs).toEqual([15, 15])
  })

  it('guesses in parallel get no more attempts, and two hashes run at once', async () => {
    const { seen, attempt } = await makeDesk()
    const guesses = Array.from({ length: 200 }, (_, i) => attempt('alice', `${i}`, '10.0.0.1'))
    const owner = attempt('alice', 'secret', '10.0.0.2')
    expect((await Promise.all(guesses)).filter(result => result === 'wrong').length).toBeLessThanOrEqual(6)
    expect([await owner, seen.most]).toEqual(['alice', 2])
  })

  it('many logins with the right password are all served', async () => {
    const { attempt } = await makeDesk()
    const results = await Promise.all(
      Array.from({ length: 100 }, () => attempt('alice', 'secret', '10.0.0.1')),
    )
    expect(new Set(results)).toEqual(new Set(['alice']))
  })

  it('the pause of an address doubles up to a minute, covers its /64, and is forgotten', () => {
    const throttle = new LoginThrottle()
    const pauses = Array.from({ length: 12 }, (_, i) => {
      throttle.failed(`user${i}`, `fd00::${i + 1}`, 0)
      return throttle.waitMs('other', 'fd00::1:2:3:4', 0) / 1_000
    })
    expect(pauses).toEqual([0, 0, 0, 0, 1, 2, 4, 8, 16, 32, 60, 60])
    expect(throttle.waitMs('other', 'fd00:0:0:1::1', 0)).toBe(0)
    throttle.failed('other', 'fd00::1', 3_600_000)
    expect(throttle.waitMs('other', 'fd00::1', 3_600_000)).toBe(0)
  })

  it('strangers delay a user by five seconds at most, and not at a familiar address', () => {
    const throttle = new LoginThrottle()
    throttle.succeeded('alice', '10.0.0.1')
    for (let i = 0; i < 100; i++) throttle.failed('alice', `10.9.9.${i}`, 0)
    expect([throttle.waitMs('alice', '10.0.0.2', 0), throttle.waitMs('alice', '10.0.0.1', 0)]).toEqual([
      5_000, 0,
    ])
  })
})
