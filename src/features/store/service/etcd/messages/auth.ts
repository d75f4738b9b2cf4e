/** Messages for users and roles. */
import {
  bool,
  enumeration,
  latin1,
  message,
  messageType,
  repeated,
  string,
  uint64,
} from '../../../../../distributed/protobuf/fields.ts'
import { header, plainResponse } from './kv.ts'
import { method } from './method.ts'

const name = string(1)
const role = string(1)

export const permission = messageType('authpb.Permission', {
  permType: enumeration(1, ['READ', 'WRITE', 'READWRITE'], 'permType'),
  key: latin1(2),
  rangeEnd: latin1(3),
})
const userAddOptions = messageType('authpb.UserAddOptions', { noPassword: bool(1) })

export const authEnableRequest = messageType('etcdserverpb.AuthEnableRequest', {})
export const authEnableResponse = plainResponse('AuthEnableResponse')
export const authDisableRequest = messageType('etcdserverpb.AuthDisableRequest', {})
export const authDisableResponse = plainResponse('AuthDisableResponse')
export const authStatusRequest = messageType('etcdserverpb.AuthStatusRequest', {})
export const authStatusResponse = messageType('etcdserverpb.AuthStatusResponse', {
  header,
  enabled: bool(2),
  authRevision: uint64(3, 'authRevision'),
})
export const authenticateRequest = messageType('etcdserverpb.AuthenticateRequest', {
  name,
  password: string(2),
})
export const authenticateResponse = messageType('etcdserverpb.AuthenticateResponse', {
  header,
  token: string(2),
})

export const userAddRequest = messageType('etcdserverpb.AuthUserAddRequest', {
  name,
  password: string(2),
  options: message(3, () => userAddOptions),
})
export const userAddResponse = plainResponse('AuthUserAddResponse')
export const userGetRequest = messageType('etcdserverpb.AuthUserGetRequest', { name })
export const userGetResponse = messageType('etcdserverpb.AuthUserGetResponse', {
  header,
  roles: repeated(string(2)),
})
export const userListRequest = messageType('etcdserverpb.AuthUserListRequest', {})
export const userListResponse = messageType('etcdserverpb.AuthUserListResponse', {
  header,
  users: repeated(string(2)),
})
export const userDeleteRequest = messageType('etcdserverpb.AuthUserDeleteRequest', { name })
export const userDeleteResponse = plainResponse('AuthUserDeleteResponse')
export const userChangePasswordRequest = messageType('etcdserverpb.AuthUserChangePasswordRequest', {
  name,
  password: string(2),
})
export const userChangePasswordResponse = plainResponse('AuthUserChangePasswordResponse')
export const userGrantRoleRequest = messageType('etcdserverpb.AuthUserGrantRoleRequest', {
  user: string(1),
  role: string(2),
})
export const userGrantRoleResponse = plainResponse('AuthUserGrantRoleResponse')
export const userRevokeRoleRequest = messageType('etcdserverpb.AuthUserRevokeRoleRequest', {
  name,
  role: string(2),
})
export const userRevokeRoleResponse = plainResponse('AuthUserRevokeRoleResponse')

export const roleAddRequest = messageType('etcdserverpb.AuthRoleAddRequest', { name })
export const roleAddResponse = plainResponse('AuthRoleAddResponse')
export const roleGetRequest = messageType('etcdserverpb.AuthRoleGetRequest', { role })
export const roleGetResponse = messageType('etcdserverpb.AuthRoleGetResponse', {
  header,
  perm: repeated(message(2, () => permission)),
})
export const roleListRequest = messageType('etcdserverpb.AuthRoleListRequest', {})
export const roleListResponse = messageType('etcdserverpb.AuthRoleListResponse', {
  header,
  roles: repeated(string(2)),
})
export const roleDeleteRequest = messageType('etcdserverpb.AuthRoleDeleteRequest', { role })
export const roleDeleteResponse = plainResponse('AuthRoleDeleteResponse')
export const roleGrantPermissionRequest = messageType('etcdserverpb.AuthRoleGrantPermissionRequest', {
  name,
  perm: message(2, () => permission),
})
export const roleGrantPermissionResponse = plainResponse('AuthRoleGrantPermissionResponse')
export const roleRevokePermissionRequest = messageType('etcdserverpb.AuthRoleRevokePermissionRequest', {
  role,
  key: latin1(2),
  rangeEnd: latin1(3),
})
export const roleRevokePermissionResponse = plainResponse('AuthRoleRevokePermissionResponse')

const AUTH = 'etcdserverpb.Auth'
const authMethod = method(AUTH)
export const authMethods = {
  enable: authMethod('AuthEnable', authEnableRequest, authEnableResponse, 'auth/enable'),
  disable: authMethod('AuthDisable', authDisableRequest, authDisableResponse, 'auth/disable'),
  status: authMethod('AuthStatus', authStatusRequest, authStatusResponse, 'auth/status'),
  authenticate: authMethod('Authenticate', authenticateRequest, authenticateResponse, 'auth/authenticate'),
  userAdd: authMethod('UserAdd', userAddRequest, userAddResponse, 'auth/user/add'),
  userGet: authMethod('UserGet', userGetRequest, userGetResponse, 'auth/user/get'),
  userList: authMethod('UserList', userListRequest, userListResponse, 'auth/user/list'),
  userDelete: authMethod('UserDelete', userDeleteRequest, userDeleteResponse, 'auth/user/delete'),
  userChangePassword: authMethod(
    'UserChangePassword',
    userChangePasswordRequest,
    userChangePasswordResponse,
    'auth/user/changepw',
  ),
  userGrantRole: authMethod('UserGrantRole', userGrantRoleRequest, userGrantRoleResponse, 'auth/user/grant'),
  userRevokeRole: authMethod(
    'UserRevokeRole',
    userRevokeRoleRequest,
    userRevokeRoleResponse,
    'auth/user/revoke',
  ),
  roleAdd: authMethod('RoleAdd', roleAddRequest, roleAddResponse, 'auth/role/add'),
  roleGet: authMethod('RoleGet', roleGetRequest, roleGetResponse, 'auth/role/get'),
  roleList: authMethod('RoleList', roleListRequest, roleListResponse, 'auth/role/list'),
  roleDelete: authMethod('RoleDelete', roleDeleteRequest, roleDeleteResponse, 'auth/role/delete'),
  roleGrantPermission: authMethod(
    'RoleGrantPermission',
    roleGrantPermissionRequest,
    roleGrantPermissionResponse,
    'auth/role/grant',
  ),
  roleRevokePermission: authMethod(
    'RoleRevokePermission',
    roleRevokePermissionRequest,
    roleRevokePermissionResponse,
    'auth/role/revoke',
  ),
} as const
