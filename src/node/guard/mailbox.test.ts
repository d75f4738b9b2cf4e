import { expect, it } from 'vitest'
import { missing, shim, titleWithSkipReason } from '../../stack/host/testing/requirements.ts'
import { Mailbox, receiveAll } from './mailbox.ts'

it.skipIf(missing('shim') !== '')(
  titleWithSkipReason('holds the devices and claims of 250 links', missing('shim')),
  () => {
    using mailbox = new Mailbox(shim!)
    using other = new Mailbox(shim!)
    mailbox.hold(Array(500).fill(other.receiver))
    const received = receiveAll(shim!, mailbox.receiver)
    for (const fd of received) shim!.fdClose(fd)
    expect(received).toHaveLength(500)
  },
)
