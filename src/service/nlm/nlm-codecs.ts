// Made from nlm.x by putnext rpcgen. Edits are lost when it runs again.
import { type XdrCodec, xdrEnum, xdrLatin1, xdrOpaque } from '../../rpc/xdr/index.ts'
import {
  type Bytes,
  type CancelArgs,
  type HostName,
  type LockArgs,
  type LockHolder,
  type LockingHost,
  type LockingHosts,
  type LockResult,
  LockStatus,
  type RangeLock,
  type Restart,
  type StoredHosts,
  type TestArgs,
  type TestOutcome,
  type TestResult,
  type UnlockArgs,
} from './nlm-types.ts'

export const bytesXdr: XdrCodec<Bytes> = xdrOpaque(1024)

export const hostNameXdr: XdrCodec<HostName> = xdrLatin1(1024)

export const lockStatusXdr: XdrCodec<LockStatus> = xdrEnum(LockStatus)
export const lockStatusValues: ReadonlySet<LockStatus> = new Set(Object.values(LockStatus))

export const rangeLockXdr: XdrCodec<RangeLock> = {
  encode(xdr, value) {
    xdr.putLatin1('callerName', value.callerName, 1024)
    xdr.putOpaque('handle', value.handle, 1024)
    xdr.putOpaque('owner', value.owner, 1024)
    xdr.putInt('process', value.process)
    xdr.putUhyper('offset', value.offset)
    xdr.putUhyper('length', value.length)
  },
  decode(xdr) {
    return {
      callerName: xdr.latin1('callerName', 1024),
      handle: xdr.opaque('handle', 1024),
      owner: xdr.opaque('owner', 1024),
      process: xdr.int('process'),
      offset: xdr.uhyper('offset'),
      length: xdr.uhyper('length'),
    }
  },
}

export const lockHolderXdr: XdrCodec<LockHolder> = {
  encode(xdr, value) {
    xdr.putBool('exclusive', value.exclusive)
    xdr.putInt('process', value.process)
    xdr.putOpaque('owner', value.owner, 1024)
    xdr.putUhyper('offset', value.offset)
    xdr.putUhyper('length', value.length)
  },
  decode(xdr) {
    return {
      exclusive: xdr.bool('exclusive'),
      process: xdr.int('process'),
      owner: xdr.opaque('owner', 1024),
      offset: xdr.uhyper('offset'),
      length: xdr.uhyper('length'),
    }
  },
}

export const testOutcomeXdr: XdrCodec<TestOutcome> = {
  encode(xdr, value) {
    xdr.putEnum('status', value.status, lockStatusValues)
    switch (value.status) {
      case LockStatus.DENIED:
        xdr.putNested('holder', value.holder, lockHolderXdr)
        break
    }
  },
  decode(xdr) {
    const discriminant = xdr.enum('status', lockStatusValues)
    switch (discriminant) {
      case LockStatus.DENIED:
        return { status: discriminant, holder: xdr.nested('holder', lockHolderXdr) }
      default:
        return { status: discriminant }
    }
  },
}

export const testArgsXdr: XdrCodec<TestArgs> = {
  encode(xdr, value) {
    xdr.putOpaque('cookie', value.cookie, 1024)
    xdr.putBool('exclusive', value.exclusive)
    xdr.putNested('lock', value.lock, rangeLockXdr)
  },
  decode(xdr) {
    return {
      cookie: xdr.opaque('cookie', 1024),
      exclusive: xdr.bool('exclusive'),
      lock: xdr.nested('lock', rangeLockXdr),
    }
  },
}

export const lockArgsXdr: XdrCodec<LockArgs> = {
  encode(xdr, value) {
    xdr.putOpaque('cookie', value.cookie, 1024)
    xdr.putBool('block', value.block)
    xdr.putBool('exclusive', value.exclusive)
    xdr.putNested('lock', value.lock, rangeLockXdr)
    xdr.putBool('reclaim', value.reclaim)
    xdr.putInt('state', value.state)
  },
  decode(xdr) {
    return {
      cookie: xdr.opaque('cookie', 1024),
      block: xdr.bool('block'),
      exclusive: xdr.bool('exclusive'),
      lock: xdr.nested('lock', rangeLockXdr),
      reclaim: xdr.bool('reclaim'),
      state: xdr.int('state'),
    }
  },
}

export const cancelArgsXdr: XdrCodec<CancelArgs> = {
  encode(xdr, value) {
    xdr.putOpaque('cookie', value.cookie, 1024)
    xdr.putBool('block', value.block)
    xdr.putBool('exclusive', value.exclusive)
    xdr.putNested('lock', value.lock, rangeLockXdr)
  },
  decode(xdr) {
    return {
      cookie: xdr.opaque('cookie', 1024),
      block: xdr.bool('block'),
      exclusive: xdr.bool('exclusive'),
      lock: xdr.nested('lock', rangeLockXdr),
    }
  },
}

export const unlockArgsXdr: XdrCodec<UnlockArgs> = {
  encode(xdr, value) {
    xdr.putOpaque('cookie', value.cookie, 1024)
    xdr.putNested('lock', value.lock, rangeLockXdr)
  },
  decode(xdr) {
    return {
      cookie: xdr.opaque('cookie', 1024),
      lock: xdr.nested('lock', rangeLockXdr),
    }
  },
}

export const testResultXdr: XdrCodec<TestResult> = {
  encode(xdr, value) {
    xdr.putOpaque('cookie', value.cookie, 1024)
    xdr.putNested('outcome', value.outcome, testOutcomeXdr)
  },
  decode(xdr) {
    return {
      cookie: xdr.opaque('cookie', 1024),
      outcome: xdr.nested('outcome', testOutcomeXdr),
    }
  },
}

export const lockResultXdr: XdrCodec<LockResult> = {
  encode(xdr, value) {
    xdr.putOpaque('cookie', value.cookie, 1024)
    xdr.putEnum('status', value.status, lockStatusValues)
  },
  decode(xdr) {
    return {
      cookie: xdr.opaque('cookie', 1024),
      status: xdr.enum('status', lockStatusValues),
    }
  },
}

export const restartXdr: XdrCodec<Restart> = {
  encode(xdr, value) {
    xdr.putLatin1('name', value.name, 1024)
    xdr.putInt('state', value.state)
  },
  decode(xdr) {
    return {
      name: xdr.latin1('name', 1024),
      state: xdr.int('state'),
    }
  },
}

export const lockingHostXdr: XdrCodec<LockingHost> = {
  encode(xdr, value) {
    xdr.putString('address', value.address, 64)
    xdr.putString('server', value.server, 64)
  },
  decode(xdr) {
    return {
      address: xdr.string('address', 64),
      server: xdr.string('server', 64),
    }
  },
}

export const lockingHostsXdr: XdrCodec<LockingHosts> = {
  encode(xdr, value) {
    xdr.putInt('state', value.state)
    xdr.putArray('hosts', value.hosts, lockingHostXdr, 1024)
  },
  decode(xdr) {
    return {
      state: xdr.int('state'),
      hosts: xdr.array('hosts', lockingHostXdr, 1024),
    }
  },
}

export const storedHostsXdr: XdrCodec<StoredHosts> = {
  encode(xdr, value) {
    xdr.putUint('format', value.format)
    switch (value.format) {
      case 1:
        xdr.putNested('known', value.known, lockingHostsXdr)
        break
      default:
        xdr.refuseDiscriminant('format', (value as StoredHosts).format)
    }
  },
  decode(xdr) {
    const discriminant = xdr.uint('format')
    switch (discriminant) {
      case 1:
        return { format: discriminant, known: xdr.nested('known', lockingHostsXdr) }
      default:
        return xdr.failDiscriminant('format', discriminant)
    }
  },
}
