import { beforeAll, describe, expect, it } from 'vitest'
import { auditFileName } from '../../src/distributed/trust/audit/entry.ts'
import type { AuditLogOptions } from '../../src/distributed/trust/audit/log.ts'
import { parseCertificate } from '../../src/distributed/trust/certificates/certificate.ts'
import {
  makeRevocationList,
  parseRevocationList,
} from '../../src/distributed/trust/certificates/revocation-list.ts'
import { AuditSigner } from '../../src/node/control/signing/signed-request.ts'
import { Prng } from '../../src/stack/base/prng.ts'
import type { AuditAction, AuditAsker } from '../../src/stack/transport/audit.ts'
import { AuditCluster, AuditMachine } from '../support/audit-log.ts'
import { seedsOf } from '../support/run-size.ts'
import { TestAuthority } from '../support/trust.ts'

const cluster = new AuditCluster()
const put = (key: string): AuditAction => ({ action: 'store.write', detail: { key } })
const FIRST = auditFileName(1)

/** The lines of a log: `audit.opened`, then one entry for each action. */
async function linesOf(
  entries: [AuditAction, AuditAsker?][],
  options: Partial<AuditLogOptions> = {},
): Promise<string[]> {
  const machine = new AuditMachine(cluster)
  const log = await machine.open(options)
  for (const [action, asker] of entries) await log.record(action, asker)
  return (await machine.copy())[FIRST]!.trimEnd().split('\n')
}

const verifyLines = (lines: readonly (string | undefined)[], options = {}) =>
  cluster.verify({ [FIRST]: `${lines.join('\n')}\n` }, options)

describe('audit log: verify', () => {
  let lines: string[]
  beforeAll(async () => {
    lines = await linesOf([
      [put('a'), cluster.asker(put('a'))],
      [put('b'), { by: 'person:bob', proof: 'tls' }],
      [put('c')],
      [put('d')],
    ])
  })

  it('counts signed entries apart from those that the node vouches for', () => {
    expect(verifyLines(lines)).toMatchObject({
      fault: null,
      node: 'node:n1',
      head: { number: 5 },
      proofs: { signed: 1, tls: 1, node: 3 },
    })
  })

  it('reads a copy with a byte order mark and Windows line ends like a clean one', () => {
    const copied = lines.map((line, at) => `${at === 0 ? '\xef\xbb\xbf' : ''}${line}\r`)
    expect(verifyLines(copied)).toEqual(verifyLines(lines))
  })

  it.each<[string, number, (all: string[]) => (string | undefined)[]]>([
    ['altered', 3, all => all.with(2, all[2]!.replace('bob', 'eve'))],
    ['altered', 5, all => all.with(4, all[4]!.replace('"d"', '"e"'))],
    ['altered', 3, all => all.with(2, all[2]!.replace('"number":3', '"number":9'))],
    ['altered', 3, all => all.with(2, all[2]!.replace('bob', '\0\0\0'))],
    ['removed', 1, all => all.slice(1)],
    ['removed', 3, all => all.toSpliced(2, 1)],
    ['reordered', 3, all => [all[0], all[1], all[3], all[2], all[4]]],
    ['reordered', 4, all => all.toSpliced(2, 0, all[2]!)],
    ['forged', 3, all => all.toSpliced(2, 0, all[2]!.replace('bob', 'eve'))],
  ])('names the entry that was %s: %i', (kind, entry, change) => {
    expect(verifyLines(change(lines)).fault).toMatchObject({ kind, entry })
  })

  it('notices a changed byte anywhere in an entry', () => {
    const line = lines[3]!
    for (let at = 0; at < line.length; at += 11) {
      const changed = line.slice(0, at) + String.fromCharCode(line.charCodeAt(at) ^ 1) + line.slice(at + 1)
      expect(verifyLines(lines.with(3, changed)).fault?.entry, changed).toBe(4)
    }
  })

  it('shows a cut end and a rewritten log against a known head', async () => {
    const { head } = verifyLines(lines)
    expect(verifyLines(lines.slice(0, 3)).fault).toBeNull()
    expect(verifyLines(lines.slice(0, 3), { head }).fault).toMatchObject({ kind: 'truncated', entry: 4 })
    const other = await linesOf([[put('w')], [put('x')], [put('y')], [put('z')]])
    expect(verifyLines(other, { head }).fault).toMatchObject({ kind: 'forged', entry: 5 })
    expect(verifyLines(lines.with(3, other[3]!)).fault).toMatchObject({ kind: 'forged', entry: 4 })
  })

  it('accepts only the key of the node that the log names', async () => {
    for (const credentials of [
      new TestAuthority(cluster.wallMs).credentials('n1'),
      cluster.authority.credentials('n2'),
      cluster.authority.credentials('person:n1'),
    ])
      expect(verifyLines(await linesOf([], { credentials })).fault).toMatchObject({
        kind: 'forged',
        entry: 1,
      })
  })

  it("accepts no entry in a person's name that only the node has signed", async () => {
    const asker = cluster.asker(put('a'))
    const faultOf = async (...entries: [AuditAction, AuditAsker][]) =>
      verifyLines(await linesOf(entries)).fault?.text
    expect(await faultOf([put('b'), asker])).toContain('the signature does not fit this action')
    expect(await faultOf([put('a'), { ...asker, by: 'person:bob' }])).toContain('is that of person:alice')
    expect(await faultOf([put('a'), { by: 'person:alice', proof: 'signed' }])).toContain('no such signature')
    expect(await faultOf([put('a'), asker], [put('a'), asker])).toContain('is in an earlier entry')
  })
})

describe('audit log: signed requests', () => {
  it('accepts each once, unchanged, for this run, within two minutes, with a valid ticket', () => {
    const own = new AuditCluster()
    const ask =
      (header: string, key = 'a', content = 'content') =>
      () =>
        own.check.verifyRequester(header, put(key), content)
    const [header, late] = [own.sign(put('a')), own.sign(put('a'))]
    expect(ask(header, 'b')).toThrow('does not fit its signature')
    expect(ask(header, 'a', 'other content')).toThrow('does not fit its signature')
    expect(ask(header.replace('"one"', '"two"'))).toThrow('is meant for another node')
    expect(ask('{}')).toThrow('is malformed')
    expect(ask(header)().by).toBe('person:alice')
    expect(ask(header)).toThrow('was sent before')
    own.nowMs += 3_600_000
    expect(ask(header)).toThrow('more than two minutes')
    own.nowMs -= 3_600_000
    expect(ask(header)).toThrow('was sent before')
    own.nowMs += 121_000
    expect(ask(late)).toThrow('more than two minutes')
    const stolen = new AuditSigner({ ...own.alice.own, key: own.authority.issue('person:eve').key })
    expect(ask(own.sign(put('a'), stolen))).toThrow('does not fit its signature')
    own.authority.revoke(own.alice.own)
    expect(ask(own.sign(put('a')))).toThrow('revoked')
  })
})

describe('audit log: on the disk', () => {
  it('keeps the chain through rotation, restarts and a renewed certificate, and misses a file that is gone', async () => {
    const own = new AuditCluster()
    const machine = new AuditMachine(own)
    for (let run = 0; run < 3; run++) {
      const log = await machine.open({ fileBytes: 4_096, files: 3 })
      for (let at = 0; at < 12; at++) await log.record(put(`${at}`), own.asker(put(`${at}`)))
      own.credentials.own = own.authority.issue('n1')
      await log.close()
    }
    const files = Object.entries(await machine.copy())
    expect(files).toHaveLength(3)
    expect(own.verify(Object.fromEntries(files))).toMatchObject({ fault: null, lapsed: 0 })
    for (const gone of [0, 1])
      expect(own.verify(Object.fromEntries(files.toSpliced(gone, 1))).fault?.kind).toBe('removed')
    expect(own.verify(Object.fromEntries(files.slice(1)), { isComplete: false }).fault).toBeNull()
    await expect(machine.open({ node: 'node:n2' })).rejects.toThrow('is the audit log of node:n1')
  })

  it.each(seedsOf(24))(
    'verifies after each loss of power, and has every entry that was confirmed: seed %i',
    async seed => {
      const random = new Prng(seed)
      const machine = new AuditMachine(cluster, seed)
      const options = { fileBytes: 8_192, files: 3 }
      let confirmed = 0
      for (let life = 0; life < 5; life++) {
        const log = await machine.open(options)
        let left = random.below(14)
        await new Promise<void>(onPowerOff => {
          machine.disk.settings.fault = () =>
            left-- === 0 ? { kind: 'power', onPowerOff } : random.below(8) === 0 ? { kind: 'error' } : null
          const write = async (): Promise<void> => {
            while (left >= 0)
              confirmed = Math.max(
                await log.record(put('x'.repeat(random.below(900)))).catch(() => 0),
                confirmed,
              )
          }
          for (let writer = 0; writer < 4; writer++) void write()
        })
        machine.disk.settings.fault = null
        const { fault, head } = cluster.verify(await machine.copy())
        expect(fault).toBeNull()
        expect(head.number).toBeGreaterThanOrEqual(confirmed)
      }
    },
  )

  it.each(['refuse', 'continue'] as const)(
    'with a full disk and whenFull %s, counts the missing entries',
    async whenFull => {
      const machine = new AuditMachine(cluster)
      const log = await machine.open({ whenFull })
      machine.disk.settings.fault = operation => (operation === 'write' ? { kind: 'full' } : null)
      for (const key of ['a', 'b'])
        expect(await log.record(put(key)).catch(error => error.code)).toBe(
          whenFull === 'refuse' ? 'ERR_DISK_FULL' : 0,
        )
      machine.disk.settings.fault = null
      expect(await log.record(put('c'))).toBe(3)
      const copy = await machine.copy()
      expect(copy[FIRST]).toContain('"detail":{"entries":2}')
      expect(cluster.verify(copy)).toMatchObject({ fault: null, lost: whenFull === 'refuse' ? 0 : 2 })
      expect(machine.events).toEqual(['audit.failed', 'audit.resumed'])
    },
  )
})

it('counts the entries of revoked certificates, and refuses the list of another authority', async () => {
  const cluster = new AuditCluster()
  const machine = new AuditMachine(cluster)
  const log = await machine.open()
  await log.record(put('a'), cluster.asker(put('a')))
  const atMs = cluster.nowMs + 10_000
  cluster.nowMs += 20_000
  await log.record(put('b'))
  await log.record(put('c'), cluster.asker(put('c')))
  const copy = await machine.copy()
  const revokedBy = ({ authority }: TestAuthority, { chain }: AuditSigner) => {
    const { serial } = parseCertificate(Buffer.from(chain[0]!, 'base64'))
    const list = parseRevocationList(makeRevocationList(authority, [{ serial, atMs }], { nowMs: atMs }))
    return cluster.verify(copy, { revocations: [list] }).revoked
  }
  expect(revokedBy(cluster.authority, cluster.alice)).toEqual({ before: 1, after: 1, firstAfter: 4 })
  const node = new AuditSigner(cluster.credentials.own!)
  expect(revokedBy(cluster.authority, node)).toEqual({ before: 2, after: 2, firstAfter: 3 })
  expect(() => revokedBy(new TestAuthority(cluster.wallMs), node)).toThrow('not signed by a CA of this log')
})
