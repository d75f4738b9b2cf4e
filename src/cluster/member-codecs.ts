// Made from member.x by putnext rpcgen. Edits are lost when it runs again.
import { type XdrCodec, xdrString } from '../rpc/xdr/index.ts'
import type { Delegate, Drops, Name, Piece, Presence, Seat, Served, View } from './member-types.ts'

export const nameXdr: XdrCodec<Name> = xdrString(63)

export const servedXdr: XdrCodec<Served> = {
  encode(xdr, value) {
    xdr.putString('group', value.group, 63)
    xdr.putUint('weight', value.weight)
  },
  decode(xdr) {
    return {
      group: xdr.string('group', 63),
      weight: xdr.uint('weight'),
    }
  },
}

export const presenceXdr: XdrCodec<Presence> = {
  encode(xdr, value) {
    xdr.putString('address', value.address, 64)
    xdr.putUint('heartbeatMs', value.heartbeatMs)
    xdr.putUint('latencyUs', value.latencyUs)
    xdr.putBool('isLeaving', value.isLeaving)
    xdr.putArray('serves', value.serves, servedXdr, 64)
  },
  decode(xdr) {
    return {
      address: xdr.string('address', 64),
      heartbeatMs: xdr.uint('heartbeatMs'),
      latencyUs: xdr.uint('latencyUs'),
      isLeaving: xdr.bool('isLeaving'),
      serves: xdr.array('serves', servedXdr, 64),
    }
  },
}

export const seatXdr: XdrCodec<Seat> = {
  encode(xdr, value) {
    xdr.putString('name', value.name, 63)
    xdr.putString('address', value.address, 64)
    xdr.putHyper('incarnation', value.incarnation)
  },
  decode(xdr) {
    return {
      name: xdr.string('name', 63),
      address: xdr.string('address', 64),
      incarnation: xdr.hyper('incarnation'),
    }
  },
}

export const delegateXdr: XdrCodec<Delegate> = {
  encode(xdr, value) {
    xdr.putString('group', value.group, 63)
    xdr.putHyper('member', value.member)
  },
  decode(xdr) {
    return {
      group: xdr.string('group', 63),
      member: xdr.hyper('member'),
    }
  },
}

export const viewXdr: XdrCodec<View> = {
  encode(xdr, value) {
    xdr.putUhyperNumber('number', value.number)
    xdr.putArray('members', value.members, seatXdr, 256)
    xdr.putHyper('master', value.master)
    xdr.putArray('delegates', value.delegates, delegateXdr, 64)
  },
  decode(xdr) {
    return {
      number: xdr.uhyperNumber('number'),
      members: xdr.array('members', seatXdr, 256),
      master: xdr.hyper('master'),
      delegates: xdr.array('delegates', delegateXdr, 64),
    }
  },
}

export const pieceXdr: XdrCodec<Piece> = {
  encode(xdr, value) {
    xdr.putHyper('owner', value.owner)
    xdr.putHyper('number', value.number)
    xdr.putHyper('next', value.next)
    xdr.putBool('isOver', value.isOver)
  },
  decode(xdr) {
    return {
      owner: xdr.hyper('owner'),
      number: xdr.hyper('number'),
      next: xdr.hyper('next'),
      isOver: xdr.bool('isOver'),
    }
  },
}

export const dropsXdr: XdrCodec<Drops> = {
  encode(xdr, value) {
    xdr.putUint('count', value.count)
    xdr.putHyper('last', value.last)
  },
  decode(xdr) {
    return {
      count: xdr.uint('count'),
      last: xdr.hyper('last'),
    }
  },
}
