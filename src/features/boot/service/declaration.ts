/** Declares the service `boot`: DHCP, TFTP and HTTP for machines that start from the network. */
import { isIPv4 } from 'node:net'
import * as v from 'valibot'
import { declareClusterService } from '../../../distributed/serving/cluster-service.ts'
import { certificateGroup, labelsSchema } from '../../../distributed/serving/label-options.ts'
import type { RunningService, ServicePort } from '../../../node/services/declaration.ts'
import { byName, directoryOption, nodeName, portOption, timeOption } from '../../../node/services/options.ts'
import { isHostMac, parseMac } from '../../../stack/base/address/mac.ts'
import { DHCP_SERVER_PORT } from '../../../stack/base/dhcp.ts'
import { admitsPlainText } from '../../../stack/transport/trust.ts'
import { BOOT_PORT } from './contract.ts'
import type { BootService } from './service.ts'
import { type BootConfig, bootProblem, PXE_PORT, parseWordPrefix, subnetsOf, TFTP_PORT } from './settings.ts'

const MACHINES_MAX = 10_000
const LIST_MAX = 64
const NAME_SERVERS_MAX = 8

const checkedString = (isValid: (text: string) => boolean, message: string) =>
  v.pipe(v.string(message), v.check(isValid, message))
const matching = (pattern: RegExp, message: string) => v.pipe(v.string(message), v.regex(pattern, message))

/** One item stands for a list of it. */
const listOf = <Item>(item: v.GenericSchema<Item>, text: string, max = LIST_MAX) =>
  v.pipe(
    v.optional(v.union([item, v.pipe(v.array(item), v.maxLength(max, `at most ${max} entries`))]), []),
    v.description(text),
    v.transform(given => [given].flat() as Item[]),
  )

const address = checkedString(isIPv4, 'must be an IPv4 address')
const network = checkedString(
  text => text.includes('/') && parseWordPrefix(text) !== null,
  'must be an IPv4 prefix, as 10.0.0.0/24',
)
const kernelArguments = (text: string) =>
  v.pipe(
    v.optional(matching(/^[ -~]{1,1024}$/, 'must be one line of up to 1024 ASCII characters')),
    v.description(text),
  )

const subnet = v.strictObject({
  subnet: v.pipe(network, v.description('The subnet of a link or of a relay, as 10.0.0.0/24')),
  pool: v.pipe(
    v.optional(
      checkedString(
        text => /^[^-]+-[^-]+$/.test(text) && text.split('-').every(end => isIPv4(end.trim())),
        'must be FIRST-LAST, as 10.0.0.100-10.0.0.200',
      ),
    ),
    v.description(
      'Range of dynamic addresses, such as 10.0.0.100-10.0.0.200. Without a pool, the server assigns ' +
        'only fixed addresses',
    ),
  ),
  router: v.pipe(v.optional(address), v.description('Default gateway of the clients')),
  dns: listOf(address, 'Name servers of the clients', NAME_SERVERS_MAX),
  domain: v.pipe(
    v.optional(matching(/^[a-z0-9][a-z0-9.-]{0,127}$/i, 'must be a domain name')),
    v.description('Domain of the clients'),
  ),
  lease: timeOption('12h', '10s', '365d', 'Lease time'),
})

const traits = {
  labels: v.optional(labelsSchema, {}),
  groups: listOf(certificateGroup, "Groups to put into the machine's certificate", 32),
  arguments: kernelArguments("Additional arguments for the machine's kernel"),
}

const machine = v.strictObject({
  mac: v.pipe(
    checkedString(
      text => isHostMac(parseMac(text) ?? { high: 0, low: 0 }),
      'must be the hardware address of a card, as "02:00:5e:10:00:01"',
    ),
    v.toLowerCase(),
    v.description('MAC address of the NIC from which the machine boots'),
  ),
  address: v.pipe(
    v.optional(address),
    v.description('Fixed IP address of the machine. The server answers the machine only at this address'),
  ),
  ...traits,
})

const anyone = v.strictObject({
  prefix: v.pipe(
    v.optional(
      matching(/^[a-z][a-z0-9-]{0,18}$/, 'must be 1 to 19 lower-case letters, digits and dashes'),
      'node',
    ),
    v.description("Prefix of the machines' names, which have the form PREFIX-MAC (node)"),
  ),
  ...traits,
})

const settings = v.strictObject({
  directory: directoryOption(
    'Directory that holds the boot image and the DHCP leases, relative to this file',
  ),
  dhcp: v.pipe(
    v.optional(
      v.union(
        [
          v.literal('proxy'),
          v.literal(false),
          subnet,
          v.pipe(
            v.array(subnet),
            v.minLength(1, 'needs a subnet'),
            v.maxLength(LIST_MAX, `at most ${LIST_MAX} subnets`),
          ),
        ],
        'must be proxy, false, {subnet: PREFIX, pool: FIRST-LAST}, or a list of subnets',
      ),
      'proxy',
    ),
    v.description(
      'With proxy (the default), the node works alongside another DHCP server. With {subnet, pool, ' +
        'router, dns, domain, lease} or a list of such maps, the node is the DHCP server. false disables ' +
        'DHCP',
    ),
    v.transform(given => (typeof given === 'object' ? [given].flat() : given)),
  ),
  machines: v.pipe(
    v.optional(byName(nodeName, machine, 'must be a map, as {pc1: {mac: "02:00:5e:10:00:01"}}'), {}),
    v.check(machines => Object.keys(machines).length <= MACHINES_MAX, `at most ${MACHINES_MAX} machines`),
    v.description('The machines that may boot and join: {NAME: {mac, address, labels, groups, arguments}}'),
  ),
  anyone: v.pipe(
    v.optional(v.union([v.boolean(), anyone], 'must be true, false, or {prefix, labels, groups}'), false),
    v.description(
      'Let unlisted machines boot and join too. Write true, or {prefix, labels, groups, arguments}',
    ),
    v.transform(given => (given === true ? v.parse(anyone, {}) : given)),
  ),
  links: listOf(
    v.string(),
    "Links on which the service answers. The default is the node's only link, or the links in the " +
      'subnets listed under dhcp',
  ),
  networks: listOf(
    network,
    'Additional prefixes from which machines and relays may send requests. The subnets of links and dhcp ' +
      'are always allowed',
  ),
  port: portOption(BOOT_PORT, `TCP port of HTTP (${BOOT_PORT})`),
  arguments: kernelArguments('Additional kernel arguments for all machines, such as console=ttyS0'),
  centre: listOf(
    v.string(),
    "Addresses of the centres that machines follow; by default this node's centre",
    16,
  ),
  trusted: listOf(
    v.string(),
    'Public keys, or their files, with which machines verify packages; by default those of this node',
  ),
})

const options = v.pipe(
  v.optional(v.union([v.literal(false), settings], 'must be {directory: PATH}, or false'), false),
  v.transform((value): BootConfig | null => (value === false ? null : value)),
  v.description(
    'DHCP, TFTP and HTTP for machines that boot from the network. Example: {directory: PATH, machines: ' +
      '{NAME: {mac: MAC}}}',
  ),
)

function ports({ dhcp, port }: BootConfig): ServicePort[] {
  const udp = [
    ...(dhcp === false ? [] : [DHCP_SERVER_PORT]),
    TFTP_PORT,
    ...(dhcp === 'proxy' ? [PXE_PORT] : []),
  ]
  return [
    ...udp.map((one): ServicePort => ({ protocol: 'udp', port: one })),
    { protocol: 'tcp', port, plain: true },
  ]
}

export const boot = declareClusterService({
  grants: 'data',
  openBecause: 'Firmware has no credentials, and gets only what the user published for it',
  precedesCentre: true,
  uses: () => ['authority', 'centre'],
  options,
  required: ['a directory', 'directory: PATH'],
  inLab: { directory: 'path', centre: 'node', 'dhcp.router': 'node', 'dhcp.dns': 'node' },
  ports,
  // A bare machine has no certificate, and its firmware has no TLS.
  underTrust: { rules: { boot: ['anyone'] } },
  describe: given => subnetsOf(given).map(({ subnet: prefix }) => `DHCP server of ${prefix}`),
  check: bootProblem,
  async start(given, context): Promise<RunningService & { readonly service: BootService | null }> {
    if (!admitsPlainText(context.host.runtime, 'boot')) {
      context.warn(
        'boot.closed',
        'firmware has no TLS, so the ports stay closed; to open them, remove trust.allow.boot',
      )
      return { service: null }
    }
    const service = await (await import('./service.ts')).BootService.start(given, context)
    const close = (): Promise<void> => service.close()
    return {
      service,
      get counters() {
        return service.counters
      },
      close,
      abandon: () => void close().catch(() => {}),
    }
  },
})
