/** Debian's kernel for virtual machines, which `scripts/install-peers --release` unpacks. */
import { existsSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { missing, missingProgram } from '../../src/stack/host/testing/requirements.ts'
import { releaseOnly } from './run-size.ts'

export const KERNEL_ROOT =
  process.env['PUTNEXT_KERNEL'] ?? fileURLToPath(new URL('../../build/peers/kernel', import.meta.url))
/** Longest boot of an emulated machine, in ms. */
export const MACHINE_MS = 900_000

/** The reason why iPXE cannot run here; '' if it can. */
export const noIpxe = (): string =>
  missing('shim', 'namespaces', 'tun', 'ip') ||
  missingProgram('qemu-system-x86_64') ||
  (existsSync('/usr/lib/ipxe/qemu') ? '' : 'no ipxe-qemu')

/** The reason why a whole machine cannot boot here; '' if it can. */
export const noMachine = (): string =>
  releaseOnly() ||
  noIpxe() ||
  missingProgram('busybox') ||
  (existsSync(KERNEL_ROOT) && process.arch === 'x64' ? '' : `no kernel for x64 in ${KERNEL_ROOT}`)
