/** The scripts for iPXE, and the service's URLs. */
import { formatV4Word } from '../../../stack/base/address/address.ts'
import { INITRD_FILE, KERNEL_FILE, MAC_ARGUMENT, URL_ARGUMENT } from './contract.ts'
import type { BootMachine } from './machines.ts'

export const SCRIPT_PATH = '/boot/ipxe'
export const FILES_PATH = '/boot/files/'

export const bootUrl = (address: number, port: number): string => `http://${formatV4Word(address)}:${port}`

export const scriptUrl = (url: string, mac: string): string => `${url}${SCRIPT_PATH}?mac=${mac}`

const script = (...lines: readonly string[]): string => `${['#!ipxe', ...lines].join('\n')}\n`

/** For the one URL that another DHCP server gives to all machines. iPXE fills in the card that it booted from. */
export const firstScript = (url: string): string => script(`chain ${scriptUrl(url, `\${netX/mac}`)}`)

/** The firmware goes on with its next boot device. */
export const refusalScript = (reason: string): string => script(`echo ${reason}`, 'exit 1')

export function machineScript(url: string, machine: BootMachine, shared: string | undefined): string {
  // Under UEFI, kernels before 5.7 find the initial file system only by this name.
  const words = [`initrd=${INITRD_FILE}`, `${URL_ARGUMENT}=${url}`, `${MAC_ARGUMENT}=${machine.mac}`]
  const line = [...words, shared ?? [], machine.arguments ?? []].flat().join(' ')
  return script(
    `echo Booting the Putnext node ${machine.name}`,
    `kernel ${url}${FILES_PATH}${KERNEL_FILE} ${line}`,
    `initrd ${url}${FILES_PATH}${INITRD_FILE}`,
    'boot',
  )
}
