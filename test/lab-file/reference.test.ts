/** The reference of lab files is generated from the schemas of the core and of all parts. */

import { describe, expect, it } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { labSchema } from '../../src/lab/file/feature-settings.ts'
import { generatedBy, jsonSchemaOf, keysPage, undescribedKeys } from '../support/key-tables.ts'

const SEE = {
  mode: '[Choose a mode](../guides/labs.md#choose-a-mode)',
  ethernet: '[Ethernet labs](../guides/labs.md#ethernet-links-and-switches)',
  shareProcesses: '[Shared processes](../guides/labs.md#shared-processes)',
  shareModules: '[Share modules](../guides/labs.md#share-modules)',
  uplink: '[Internet access](../guides/labs.md#internet-access)',
  routing: '[Routing](../guides/faults.md#routing-and-failover)',
  multipath: '[Equal paths](../guides/faults.md#spread-flows-over-equal-paths)',
  addressing: '[Addresses](../guides/labs.md#addresses)',
  variables: '[Variables](../guides/labs.md#variables)',
  defaults: '[Write a lab file](../guides/labs.md#write-a-lab-file)',
  modules: '[Load your own modules](../guides/labs.md#load-your-own-modules)',
  verify: '[Verify packets](../guides/write-a-module.md#verify-packets-on-running-links)',
  expect: '[Warnings and failures](../guides/experiments.md#warnings-and-failures)',
  transport: '[Transports](protocols.md#run-the-distributed-layer-over-a-transport)',
  trust: '[TLS in a lab](../operation/trust.md#tls-in-a-lab)',
  'trust.allow':
    '[Access rules](../operation/trust.md#access-rules) and [the exceptions](../operation/trust.md#services)',
  centre: '[The centre](../operation/centre.md)',
  audit: '[Audit logs](../operation/trust.md#audit-log)',
  events: '[Events](lab-events.md)',
  'nodes.NAME.silent': '[Load balancers](../distributed/cluster-services.md#load-balancing)',
  'nodes.NAME.joinDatagrams': '[Joined datagrams](../internals/turn.md#joined-datagrams)',
  'nodes.NAME.processors': '[Threads](../guides/sockets.md#use-several-cpu-cores)',
  'nodes.NAME.ownProcess': '[Shared processes](../guides/labs.md#shared-processes)',
  'nodes.NAME.routes': '[Static routes](../guides/faults.md#static-routes)',
  'nodes.NAME.modules[].onFault': '[Failed modules](../guides/write-a-module.md#when-a-module-fails)',
  'nodes.NAME.wireguard': '[WireGuard in a lab](../guides/wireguard.md#use-wireguard-in-a-lab)',
  'nodes.NAME.ipc': '[Attach to a node](../guides/sockets.md#attach-to-a-node-in-another-process)',
  'nodes.NAME.ports': '[Published ports](../guides/labs.md#publish-a-port)',
  'nodes.NAME.labels': '[Managed nodes](../operation/centre.md#add-a-managed-node)',
  'nodes.NAME.exec': '[Servers in a lab](../guides/labs.md#servers-in-a-lab)',
  'nodes.NAME.machine': '[Labs on several machines](../guides/machines.md)',
  links: '[Write a lab file](../guides/labs.md#write-a-lab-file)',
  'links[].driver': '[Drivers](drivers.md#in-a-lab-file)',
  'links[].cost': '[Routing](../guides/faults.md#routing-and-failover)',
  'links[].impair': '[Impairment keys](../guides/links.md#impairment-keys)',
  'links[].modules': '[Modules on a link](../guides/links.md#modules-on-a-link)',
  'links[].from': '[Asymmetric links](../guides/links.md#asymmetric-links)',
  'links[].at': '[Modules on a link](../guides/links.md#modules-on-a-link)',
}

const ELSEWHERE = {
  audit: 'node-keys.md#audit',
  autopush: '#nodesnamemodules',
  'defaults.node': '#nodesname',
  'defaults.link.impair': '#linksimpair',
  'nodes.NAME.tcp': 'tcp-settings.md',
  'nodes.NAME.services': 'services.md',
  'nodes.NAME.dns': 'node-keys.md#dns',
  'nodes.NAME.filter': 'node-keys.md#filter',
  'nodes.NAME.power': 'node-keys.md#power',
}

/** JSON Schema for editors: like ours it refuses unknown keys, and lets those through that start with x-. */
function withExtensions(schema: unknown): unknown {
  if (Array.isArray(schema)) return schema.map(withExtensions)
  if (typeof schema !== 'object' || schema === null) return schema
  const entries = Object.entries(schema).map(([key, value]) => [key, withExtensions(value)] as const)
  const closed = (schema as { additionalProperties?: unknown }).additionalProperties === false
  return Object.fromEntries(closed ? [...entries, ['patternProperties', { '^x-': {} }]] : entries)
}

describe('lab/schema', () => {
  it('each key has a description', () => {
    expect(undescribedKeys(jsonSchemaOf(labSchema(FEATURES)))).toEqual([])
  })

  it('the manual has each key (-u writes it anew)', async () => {
    const head = [
      '# Keys of lab files',
      'This page lists the keys of a lab file. Most of them are the keys of [nodes](#nodesname) and of ' +
        '[links](#links). [Run a network lab](../guides/labs.md) is the introduction.',
      generatedBy('test/lab-file/reference.test.ts'),
    ]
    const page = keysPage(head, jsonSchemaOf(labSchema(FEATURES)), {
      see: SEE,
      elsewhere: ELSEWHERE,
      formNames: {
        links: ({ required = [] }) => (required.includes('segment') ? 'segments' : 'links with two ends'),
      },
    })
    await expect(page).toMatchFileSnapshot('../../docs/reference/lab-keys.md')
  })

  it('the committed JSON Schema is the one of the code (npx vitest run lab-file/reference -u writes it anew)', async () => {
    const schema = withExtensions(jsonSchemaOf(labSchema(FEATURES)))
    await expect(`${JSON.stringify(schema, null, '\t')}\n`).toMatchFileSnapshot(
      '../../docs/reference/lab.schema.json',
    )
  })
})
