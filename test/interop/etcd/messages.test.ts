/** The messages of etcd's interface, held against the descriptions that the npm package etcd3 brings. */
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import protobuf from 'protobufjs'
import { describe, expect, it } from 'vitest'
import type { MessageType, NamedField } from '../../../src/distributed/protobuf/fields.ts'
import * as auth from '../../../src/features/store/service/etcd/messages/auth.ts'
import * as cluster from '../../../src/features/store/service/etcd/messages/cluster.ts'
import * as concurrency from '../../../src/features/store/service/etcd/messages/concurrency.ts'
import * as kv from '../../../src/features/store/service/etcd/messages/kv.ts'
import * as lease from '../../../src/features/store/service/etcd/messages/lease.ts'
import type { Method } from '../../../src/features/store/service/etcd/messages/method.ts'
import * as method from '../../../src/features/store/service/etcd/messages/method.ts'
import * as watch from '../../../src/features/store/service/etcd/messages/watch.ts'

const messages = { ...auth, ...cluster, ...concurrency, ...kv, ...lease, ...watch, ...method }

const folder = join(dirname(createRequire(import.meta.url).resolve('etcd3/package.json')), 'proto')
const root = new protobuf.Root()
root.resolvePath = (_, target) => join(folder, target.split('/').at(-1)!)
root.loadSync('rpc.proto', { keepCase: true })

const isType = (value: unknown): value is MessageType<unknown> =>
  typeof value === 'object' && value !== null && 'fields' in value && 'indexes' in value
const types = (Object.values(messages) as readonly unknown[]).filter(isType)
const known = types.filter(({ name }) => !/^v3(lock|election)pb/.test(name))

const KINDS: Readonly<Record<string, string>> = { latin1: 'bytes' }
const kindOf = (field: NamedField): string =>
  field.message?.().name.split('.')[1] ?? KINDS[field.kind] ?? field.kind

const methods = Object.entries(messages)
  .filter(([name]) => name.endsWith('Methods'))
  .flatMap(([, calls]) => Object.values(calls as Readonly<Record<string, Method<unknown, unknown>>>))
  .filter(({ path }) => path.startsWith('/etcdserverpb.'))

describe('interop/etcd/messages', () => {
  it('the test sees all of them', () => {
    expect([known.length, methods.length]).toEqual([93, 40])
  })

  it.each(known.map(type => [type.name, type] as const))(
    '%s has the fields that etcd3 knows',
    (name, type) => {
      const theirs = root.lookupType(name)
      for (const field of type.fields) {
        const other = theirs.fields[field.jsonName]
        expect(other, field.jsonName).toBeDefined()
        const kind =
          other!.resolve().resolvedType instanceof protobuf.Enum ? 'enum' : other!.type.split('.').at(-1)
        expect([field.number, kindOf(field), field.isRepeated]).toEqual([other!.id, kind, other!.repeated])
      }
      expect(
        Object.keys(theirs.fields).filter(other => !type.fields.some(({ jsonName }) => jsonName === other)),
      ).toEqual([])
    },
  )

  it.each(methods.map(method => [method.path, method] as const))(
    '%s takes and gives what etcd3 says',
    (path, method) => {
      const [service, name] = path.slice(1).split('/') as [string, string]
      const theirs = root.lookupService(service).methods[name]!
      const streaming = theirs.requestStream ? 'both' : theirs.responseStream ? 'responses' : 'none'
      expect([method.request.name, method.response.name].map(type => type.split('.')[1])).toEqual([
        theirs.requestType,
        theirs.responseType,
      ])
      expect(method.streaming).toBe(streaming)
      const http = theirs.options?.['(google.api.http).post']
      if (http !== undefined) expect(method.httpPaths).toContain(http)
    },
  )
})
