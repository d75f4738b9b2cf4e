/** The scenarios that are compared with Node's sockets run on the kernel too, which may lack IPv6. */
import type { TestContext } from 'vitest'
import { missing, skipFor } from '../../../src/stack/host/testing/requirements.ts'

/** Skips a scenario whose title ends in "(needs IPv6)" or "(needs ::1)" if the kernel lacks that. */
export function skipWithoutIpv6(context: TestContext, title: string): void {
  if (title.endsWith('(needs IPv6)')) skipFor(context, missing('ipv6'))
  if (title.endsWith('(needs ::1)')) skipFor(context, missing('::1'))
}
