/** The HTTP side of the service: the image, each machine's iPXE script, and its answer. */

import { readRequestPath } from '../../../node/services/files/served-directory.ts'
import { textReply, type WebReply, type WebRequest } from '../../../node/services/http1/server.ts'
import { isHostMac, parseMac } from '../../../stack/base/address/mac.ts'
import { declareCounters, plainCounters, REQUESTED, TALLY } from '../../../stack/base/counters.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { AuthorityService } from '../../trust/service/authority/service.ts'
import type { FileOpener } from './boot-files.ts'
import { BOOT_REPLY_PATH, type BootReply } from './contract.ts'
import { bootUrl, FILES_PATH, firstScript, machineScript, refusalScript, SCRIPT_PATH } from './ipxe-script.ts'
import type { BootMachine, BootMachines } from './machines.ts'
import type { ServedLinks } from './served-links.ts'
import { type BootConfig, parseAddressWord } from './settings.ts'

const COUNTERS = declareCounters({
  files: TALLY,
  scripts: TALLY,
  answers: TALLY,
  codes: TALLY,
  'not-admitted': REQUESTED,
})

/** Lifetime of a code, in ms. A machine uses it at once. */
const CODE_MS = 300_000

export interface PagesSetup {
  readonly config: BootConfig
  readonly machines: BootMachines
  readonly links: ServedLinks
  readonly open: FileOpener
  readonly authority: AuthorityService | null
  /** The parts of an answer that are the same for all machines. @param local - the address that the machine called */
  shared(local: string): Pick<BootReply, 'centre' | 'trusted'>
  wallMs(): number
}

const page = (type: string, body: string): WebReply => ({
  status: 200,
  headers: { 'content-type': type, 'cache-control': 'no-store' },
  body,
})

/** The listener has both families, and so reports IPv4 addresses as mapped ones. */
const unmapped = (address = ''): string => address.replace(/^::ffff:/, '')

export class BootPages {
  readonly counters = plainCounters(COUNTERS)
  private readonly setup: PagesSetup

  constructor(setup: PagesSetup) {
    this.setup = setup
  }

  async answer(request: WebRequest): Promise<WebReply> {
    const { links } = this.setup
    const [remote, local] = [unmapped(request.address), unmapped(request.localAddress)]
    if (!links.has(parseAddressWord(local)))
      return this.refuse(`the boot service answers only at the IPv4 addresses of ${links.names.join(', ')}`)
    if (!links.admits(parseAddressWord(remote)))
      return this.refuse(`${remote} is in no network of this service: add it to services.boot.networks`)
    if (request.method !== 'GET' && request.method !== 'HEAD')
      return { status: 405, headers: { allow: 'GET, HEAD' } }
    const target = readRequestPath(request.target)
    if (target.kind === 'refused') return textReply(400, target.reason)
    const path = `/${target.names.join('/')}`
    if (path.startsWith(FILES_PATH)) return this.file(path.slice(FILES_PATH.length))
    if (path !== SCRIPT_PATH && path !== BOOT_REPLY_PATH)
      return textReply(
        404,
        `this service has ${SCRIPT_PATH}?mac=MAC, ${BOOT_REPLY_PATH}?mac=MAC and ${FILES_PATH}NAME`,
      )
    const query = new URLSearchParams(request.target.split('?')[1])
    const url = bootUrl(parseAddressWord(local), this.setup.config.port)
    if (path === SCRIPT_PATH && !query.has('mac')) return page('text/plain', firstScript(url))
    const mac = (query.get('mac') ?? '').toLowerCase().replaceAll('-', ':')
    const parsed = parseMac(mac)
    if (parsed === null || !isHostMac(parsed))
      return textReply(400, 'add the hardware address, as ?mac=02:00:5e:10:00:01')
    const { machines, config, wallMs } = this.setup
    machines.recordStep(mac, path === SCRIPT_PATH ? 'script' : 'answer', wallMs())
    const machine = machines.find(mac)
    if (machine === null) {
      const reason = `${mac} is not listed under services.boot.machines`
      const refusal = this.refuse(reason)
      return path === SCRIPT_PATH ? page('text/plain', refusalScript(reason)) : refusal
    }
    if (path === SCRIPT_PATH) {
      this.counters.scripts++
      return page('text/plain', machineScript(url, machine, config.arguments))
    }
    if (machine.address !== undefined && machine.address !== remote)
      return this.refuse(
        `${mac} must ask from the address that services.boot.machines gives it, not from ${remote}`,
      )
    return this.nodeReply(machine, remote, local, request.method === 'GET' && query.get('joined') !== '1')
  }

  private refuse(reason: string): WebReply {
    this.counters['not-admitted']++
    return textReply(403, reason)
  }

  private async file(path: string): Promise<WebReply> {
    const file = await this.setup.open(path)
    if (file === null) return textReply(404, 'no such file')
    this.counters.files++
    return { status: 200, headers: { 'content-type': 'application/octet-stream' }, file }
  }

  private async nodeReply(
    machine: BootMachine,
    remote: string,
    local: string,
    wantsCode: boolean,
  ): Promise<WebReply> {
    const { authority, shared } = this.setup
    const { name, labels, groups, mac } = machine
    try {
      const issued = wantsCode
        ? await authority?.makeCode(
            { name, groups, names: [] },
            `the boot service, for ${mac} at ${remote}`,
            CODE_MS,
            true,
          )
        : undefined
      const reply: BootReply = {
        version: 1,
        name,
        labels,
        ...shared(local),
        authority: authority?.addressNear(local) ?? null,
        root: authority?.root.fingerprint ?? null,
        ...(issued === undefined ? {} : { code: issued.code }),
      }
      this.counters.answers++
      if (issued !== undefined) this.counters.codes++
      return page('application/json', `${JSON.stringify(reply)}\n`)
    } catch (error) {
      if (!(error instanceof StackError)) throw error
      return textReply(
        error.code === 'ERR_ALREADY' ? 403 : 503,
        `the CA has no code for ${name}: ${error.message}`,
      )
    }
  }
}
