/** Other clients than etcdctl: the npm package etcd3, curl's way of asking, clients that make mistakes, and etcd itself, which takes over a snapshot. */

import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import http2 from 'node:http2'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { Etcd3 } from 'etcd3'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { openBackup } from '../../../src/features/store/backup/backup.ts'
import { titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { eventually } from '../../support/eventually.ts'
import { programPath } from '../tcp/site.ts'
import { Loopback } from './loopback.ts'

const absent = ['etcd', 'etcdctl'].filter(name => programPath(name) === null).map(name => `no ${name}`)
const reason = absent.join(', ')

describe.skipIf(reason !== '')(titleWithSkipReason('interop/etcd/clients', reason), () => {
  const loopback = new Loopback()
  let ours: string
  let theirs: string
  beforeAll(async () => {
    ours = await loopback.start()
    theirs = await loopback.startEtcd()
  })
  afterAll(() => loopback.close())

  it('etcd3: keys, leases, watches, transactions, locks and elections', async () => {
    const client = new Etcd3({ hosts: ours })
    await client.put('e/1').value('one')
    const watcher = await client.watch().prefix('e/').create()
    const seen: string[] = []
    watcher.on('put', ({ key, value }) => seen.push(`${key}=${value}`))
    watcher.on('delete', ({ key }) => seen.push(`${key} gone`))
    const lease = client.lease(60)
    await lease.put('e/2').value('two')
    const { succeeded } = await client
      .if('e/1', 'Value', '==', 'one')
      .then(client.put('e/3').value('three'))
      .commit()
    expect([succeeded, await client.getAll().prefix('e/').strings()]).toEqual([
      true,
      { 'e/1': 'one', 'e/2': 'two', 'e/3': 'three' },
    ])
    const order: string[] = []
    const hold = (name: string) =>
      client
        .lock('l')
        .ttl(60)
        .do(async () => {
          order.push(`${name} begins`)
          await client.get('e/1')
          order.push(`${name} ends`)
        })
    await hold('a')
    await hold('b')
    expect(order).toEqual(['a begins', 'a ends', 'b begins', 'b ends'])
    const election = client.election('boss', 60)
    const campaign = election.campaign('me')
    await once(campaign, 'elected')
    expect(await election.leader()).toBe('me')
    await campaign.resign()
    await lease.revoke()
    await eventually(() => seen).toEqual(['e/2=two', 'e/3=three', 'e/2 gone'])
    await watcher.cancel()
    client.close()
  })

  it.each([
    ['/v3/kv/put', '{"key":"Zm9v","value":"YmFy"}'],
    ['/v3/kv/put', '{"key":"Zm9v","lease":"77"}'],
    ['/v3/kv/put', '{"key":1}'],
    ['/v3/kv/put', '{"key":"a"}'],
    ['/v3/kv/put', '{"lease":true}'],
    ['/v3/kv/put', '[]'],
    ['/v3/kv/put', ''],
    ['/v3/kv/range', '{"key":"Zm9v","unknown":1}'],
    ['/v3/kv/range', '{"key":"Zm9v","revision":"1000000"}'],
    ['/v3/kv/nothing', '{}'],
    ['/v3/lease/timetolive', '{"ID":"77"}'],
    ['/v3/auth/authenticate', '{"name":"a","password":"b"}'],
    ['/nothing', '{}'],
  ])('JSON: %s %s is answered as by etcd', async (path, body) => {
    const ask = async (place: string): Promise<unknown> => {
      const response = await fetch(`http://${place}${path}`, { method: 'POST', body })
      const text = await response.text()
      return [
        response.status,
        text.replace(
          /"(cluster_id|member_id|revision|raft_term|create_revision|mod_revision|version)":"\d+"/g,
          '$1',
        ),
      ]
    }
    expect(await ask(ours)).toEqual(await ask(theirs))
  })

  it('JSON: a watch is a line for each answer', async () => {
    const body = JSON.stringify({ create_request: { key: Buffer.from('w').toString('base64') } })
    const response = await fetch(`http://${ours}/v3/watch`, { method: 'POST', body })
    const reader = response.body!.getReader()
    const next = async () => JSON.parse(Buffer.from((await reader.read()).value!).toString())
    expect(await next()).toMatchObject({ result: { created: true } })
    await fetch(`http://${ours}/v3/kv/put`, { method: 'POST', body: '{"key":"dw==","value":"MQ=="}' })
    expect(await next()).toMatchObject({
      result: { events: [{ kv: { key: 'dw==', value: 'MQ==', version: '1' } }] },
    })
    await reader.cancel()
  })

  const message = (bytes: number[] | Buffer): Buffer => {
    const head = Buffer.alloc(5)
    head.writeUInt32BE(bytes.length, 1)
    return Buffer.concat([head, Buffer.from(bytes)])
  }
  const PUT = '/etcdserverpb.KV/Put'
  /** Of the key `a`, with a value of 1,600,000 bytes. */
  const LONG_PUT = Buffer.concat([Buffer.from('0a01611280d461', 'hex'), Buffer.alloc(1_600_000)])
  const good = message([0x0a, 1, 0x61])
  it.each([
    ['an unknown service', '/other.KV/Put', {}, good],
    ['an unknown method', '/etcdserverpb.KV/Other', {}, good],
    ['a request that is too long for a change', PUT, {}, message(LONG_PUT)],
    ['a request that is too long for a message', PUT, {}, message(Buffer.alloc(3_000_000))],
    ['compressed messages', PUT, { 'grpc-encoding': 'snappy' }, good],
  ])('gRPC: %s has the code of etcd', async (_, path, headers, body) => {
    const ask = async (place: string): Promise<unknown> => {
      const session = http2.connect(`http://${place}`)
      session.on('error', () => {})
      const stream = session.request({
        ':method': 'POST',
        ':path': path,
        'content-type': 'application/grpc',
        te: 'trailers',
        ...headers,
      })
      const found: Record<string, unknown> = {}
      const keep = (more: http2.IncomingHttpHeaders): void => void Object.assign(found, more)
      stream
        .on('response', keep)
        .on('trailers', keep)
        .on('error', () => {})
      stream.resume().end(body)
      await once(stream, 'close')
      session.destroy()
      return [found['grpc-status'], found['grpc-message']]
    }
    expect(await ask(ours)).toEqual(await ask(theirs))
  })

  it('version, health checks and metrics, as etcd 3.5 has them', async () => {
    const get = async (path: string): Promise<string> => {
      const response = await fetch(`http://${ours}${path}`)
      return `${response.status} ${await response.text()}`
    }
    expect(await get('/version')).toBe('200 {"etcdserver":"3.5.24","etcdcluster":"3.5.0"}')
    expect(await get('/health')).toBe('200 {"health":"true","reason":""}')
    for (const path of ['/livez', '/readyz', '/readyz/linearizable_read'])
      expect(await get(path)).toBe('200 ok\n')
    expect(await get('/readyz?verbose&exclude=data_corruption')).toBe(
      '200 [+]serializable_read ok\n[+]linearizable_read ok\nok\n',
    )
    expect(await get('/livez/linearizable_read')).toMatch(/^404/)
    expect(await get('/metrics')).toContain(
      `\netcd_debugging_mvcc_current_revision ${loopback.store.revision}\n`,
    )
  })

  it('kv load reads the snapshots of etcd and our own, and refuses damaged ones', async () => {
    const file = join(loopback.folder, 'backup')
    for (const place of [theirs, ours]) {
      const client = new Etcd3({ hosts: place })
      await Promise.all(
        Array.from({ length: 100 }, (_, i) =>
          client
            .put(`b/${i % 80}`)
            .value('v'.repeat(i * 90))
            .exec(),
        ),
      )
      await client.delete().prefix('b/1')
      const expected = await client.getAll().strings()
      client.close()
      await promisify(execFile)('etcdctl', ['--endpoints', place, 'snapshot', 'save', file])
      const backup = await openBackup(file)
      const found: Record<string, string> = {}
      for await (const { key, value } of backup.keys()) found[key] = Buffer.from(value).toString()
      await backup.close()
      expect(found).toEqual(expected)
    }
    const whole = readFileSync(file)
    const changed = Buffer.from(whole)
    changed[20_000]! ^= 1
    for (const damaged of [changed, whole.subarray(0, 16_384), whole.subarray(0, -1)]) {
      writeFileSync(file, damaged)
      await expect(openBackup(file)).rejects.toMatchObject({ code: 'ERR_DAMAGED' })
    }
  })

  it('etcd goes on with a snapshot: the same keys, with the same history', async () => {
    const etcdctl = (...args: string[]): Promise<string> =>
      new Promise((resolve, reject) =>
        execFile('etcdctl', args, { maxBuffer: 1e8 }, (error, stdout) =>
          error === null ? resolve(stdout) : reject(error),
        ),
      )
    for (let i = 0; i < 300; i++)
      await fetch(`http://${ours}/v3/kv/put`, {
        method: 'POST',
        body: JSON.stringify({
          key: Buffer.from(`many/${i}`).toString('base64'),
          value: 'YQ=='.padStart(i * 40, 'YQYQ'),
        }),
      })
    const [file, restored] = [join(loopback.folder, 'snapshot'), join(loopback.folder, 'restored')]
    await etcdctl('--endpoints', ours, 'snapshot', 'save', file)
    await etcdctl('snapshot', 'restore', file, '--data-dir', restored)
    const other = await loopback.startEtcd(restored)
    const ask = async (place: string, args: readonly string[]): Promise<string> =>
      (await etcdctl('--endpoints', place, ...args)).replaceAll(
        /"\w+_id":\d+|"raft_term":\d+|127[\d.:]+/g,
        '',
      )
    for (const args of [
      ['get', '', '--prefix', '-w', 'json'],
      ['endpoint', 'hashkv'],
      ['lease', 'list'],
    ])
      expect(await ask(other, args)).toBe(await ask(ours, args))
  })
})
