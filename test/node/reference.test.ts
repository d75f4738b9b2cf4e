// @module-tag short
/** The reference of node files is generated from the schemas of the core and of all features. */
import { expect, it } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { nodeSchema } from '../../src/node/config/schema.ts'
import { declaredServices } from '../../src/node/config/services.ts'
import {
  allKeys,
  asText,
  generatedBy,
  jsonSchemaOf,
  keysPage,
  keyTables,
  undescribedKeys,
} from '../support/key-tables.ts'

const GENERATED = generatedBy('test/node/reference.test.ts')

const SEE = {
  kind: '[A switch](node-config.md#a-switch)',
  processors: '[Threads and memory](node-config.md#threads-and-memory)',
  control: '[Control port](formats.md#control-port)',
  ipc: '[Attach to a node](../guides/sockets.md#attach-to-a-node-in-another-process)',
  guard: '[When a node is killed](node-config.md#when-a-node-is-killed)',
  links: '[Links](node-config.md#links)',
  'links[].silent': '[Direct server return](../distributed/cluster-services.md#nat-or-direct-server-return)',
  'links[].modules[].onFault': '[When a module fails](../guides/write-a-module.md#when-a-module-fails)',
  'links[].mtu': '[When the interface changes](node-config.md#when-the-interface-changes)',
  'links[].joinDatagrams': '[Joined datagrams](../internals/turn.md#joined-datagrams)',
  'links[].memory': '[Shared memory](node-config.md#shared-memory-between-nodes)',
  'links[].leaseFile': '[A node on an Ethernet](node-config.md#a-node-on-an-ethernet)',
  'links[].lower': '[Drivers](drivers.md#in-a-node-file)',
  routes: '[Routes](node-config.md#routes)',
  dns: '[DNS](../guides/sockets.md#dns)',
  filter: '[Packet filter](../guides/filter.md)',
  power: '[Power control](../operation/centre.md#power-control)',
  centre: '[Managed nodes](../operation/centre.md#add-a-managed-node)',
  transport: '[Transports](protocols.md#run-the-distributed-layer-over-a-transport)',
  trust: '[Mutual TLS](../operation/trust.md)',
  'trust.allow':
    '[Access rules](../operation/trust.md#access-rules) and [the exceptions](../operation/trust.md#services)',
  'modules.trusted': '[Signed modules](../operation/trust.md#signed-modules)',
  audit: '[Audit log](../operation/trust.md#audit-log)',
  verify: '[Verify packets](../guides/write-a-module.md#verify-packets-on-running-links)',
  'limits.reassemblyBytes': '[Threads and memory](node-config.md#threads-and-memory)',
}

it('each service stands after those that it needs', () => {
  const names = declaredServices(FEATURES).map(([name]): string => name)
  const needs = declaredServices(FEATURES).flatMap(([, { needs = {} }], at) =>
    Object.keys(needs).map(need => ({ need, at })),
  )
  expect(needs.filter(({ need, at }) => !names.slice(0, at).includes(need))).toEqual([])
  expect(needs.length).toBeGreaterThan(3)
})

it('each key has a description', () => {
  expect(undescribedKeys(jsonSchemaOf(nodeSchema(FEATURES)))).toEqual([])
})

it('the manual has each key (-u writes it anew)', async () => {
  const head = [
    '# Keys of node files',
    'This page lists the keys of a node file. [Run one node](node-config.md) has an example, and explains ' +
      'the syntax and how a node behaves.',
    GENERATED,
  ]
  const page = keysPage(head, jsonSchemaOf(nodeSchema(FEATURES)), {
    see: SEE,
    elsewhere: { services: 'services.md', tcp: 'tcp-settings.md' },
    formNames: {
      links: ({ properties }) => {
        const driver = properties?.['driver']?.const
        return driver === undefined ? 'your own drivers' : `\`${String(driver)}\``
      },
    },
  })
  await expect(page).toMatchFileSnapshot('../../docs/reference/node-keys.md')
})

it('the manual has each service and its options (-u writes it anew)', async () => {
  const services = new Map(allKeys(jsonSchemaOf(nodeSchema(FEATURES))))
  const sections = declaredServices(FEATURES).flatMap(([name, { needs = {} }]) => {
    const schema = services.get(`services.${name}`)!
    return [
      `## ${name}`,
      asText(schema.description),
      ...Object.keys(needs).map(need => `The node must also run the service [${need}](#${need}).`),
      ...keyTables(schema, name).map(({ path, text }, i) =>
        i === 0 && path === name ? text : `### \`${path}\`\n\n${text}`,
      ),
    ]
  })
  const head = [
    '# Services',
    'This page lists the services that you can configure under `services` in a [node file](node-config.md). ' +
      'A node starts its services in this order.',
    GENERATED,
  ]
  await expect(`${[...head, ...sections].join('\n\n')}\n`).toMatchFileSnapshot(
    '../../docs/reference/services.md',
  )
})

it('the committed JSON Schema is the one of the code (-u writes it anew)', async () => {
  await expect(`${JSON.stringify(jsonSchemaOf(nodeSchema(FEATURES)), null, '\t')}\n`).toMatchFileSnapshot(
    '../../docs/reference/node.schema.json',
  )
})
