"""What openstack-sites.sh does in Python. Usage: ossites.py COMMAND ARGUMENT..."""
import base64
import json
import os
import sqlite3
import sys
import uuid
from typing import Any


def schema(service: str, conf: str) -> None:
    """Create the tables with the service's own migrations."""
    sys.argv = ['manage', '--config-file', conf]
    if service == 'keystone':
        import keystone.server
        sys.argv = ['manage']
        keystone.server.configure(config_files=[conf])
        from keystone.common.sql import upgrades
        upgrades.offline_sync_database_to_version()
    elif service == 'glance':
        sys.argv += ['db', 'sync']
        from glance.cmd.manage import main
        main()
    elif service == 'placement':
        sys.argv += ['db', 'sync']
        from placement.cmd.manage import main
        main()
    elif service == 'nova':
        os.environ['OS_NOVA_DISABLE_EVENTLET_PATCHING'] = '1'
        from nova.cmd import manage  # noqa: F401 (registers options)
        from nova import config
        from nova.db import migration
        config.parse_args(sys.argv)
        migration.db_sync(database='api')
        migration.db_sync(database='main')


def identity(conf: str, keys: str, password: str, service_password: str) -> None:
    """Token keys, users, projects and roles."""
    for repository in ('fernet', 'credential'):
        folder = os.path.join(keys, repository)
        os.makedirs(folder, mode=0o700)
        for name in '01':
            fd = os.open(os.path.join(folder, name), os.O_WRONLY | os.O_CREAT, 0o600)
            os.write(fd, base64.urlsafe_b64encode(os.urandom(32)))
            os.close(fd)
    sys.argv = ['bootstrap']
    import keystone.server
    keystone.server.configure(config_files=[conf])
    from keystone.cmd import bootstrap
    from keystone.common import provider_api
    boot = bootstrap.Bootstrapper()
    boot.admin_username = boot.project_name = boot.admin_role_name = 'admin'
    boot.admin_password = password
    boot.immutable_roles = True
    boot.bootstrap()
    have = provider_api.ProviderAPIs
    domain = boot.default_domain_id

    def project(name: str) -> str:
        ident = uuid.uuid4().hex
        have.resource_api.create_project(ident, {
            'id': ident, 'name': name, 'domain_id': domain, 'enabled': True, 'description': ''})
        return ident

    def user(name: str, secret: str, on: str, roles: list[str]) -> None:
        ident = have.identity_api.create_user({
            'name': name, 'password': secret, 'domain_id': domain, 'enabled': True})['id']
        for role in roles:
            have.assignment_api.add_role_to_user_and_project(ident, on, role)

    service_role = uuid.uuid4().hex
    have.role_api.create_role(service_role, {'id': service_role, 'name': 'service', 'options': {}})
    services = project('service')
    for name in ('glance', 'nova', 'placement'):
        user(name, service_password, services, [boot.admin_role_id, service_role])
    user('demo', password, project('demo'), [boot.member_role_id, boot.reader_role_id])


def catalog(db: str, site: str, *entries: str) -> None:
    """Write the catalog. An entry is TYPE,NAME,PUBLIC,INTERNAL."""
    con = sqlite3.connect(db)
    con.execute("INSERT OR IGNORE INTO region (id, description, extra) VALUES ('RegionOne', '', '{}')")
    con.execute('DELETE FROM endpoint')
    keep = []
    for entry in entries:
        kind, name, public, internal = entry.split(',')
        row = con.execute('SELECT id FROM service WHERE type = ?', (kind,)).fetchone()
        # the same ids wherever identity is shared, as they are made from the region's creation
        ident = row[0] if row else uuid.uuid5(uuid.NAMESPACE_URL, kind).hex
        if not row:
            con.execute('INSERT INTO service (id, type, enabled, extra) VALUES (?, ?, 1, ?)',
                        (ident, kind, json.dumps({'name': name})))
        keep.append(ident)
        for interface, url in (('public', public), ('internal', internal), ('admin', internal)):
            con.execute('INSERT INTO endpoint (id, interface, service_id, url, extra, enabled, region_id)'
                        " VALUES (?, ?, ?, ?, '{}', 1, 'RegionOne')",
                        (uuid.uuid5(uuid.NAMESPACE_URL, f'{site}/{kind}/{interface}').hex, interface, ident, url))
    con.execute('DELETE FROM service WHERE id NOT IN (%s)' % ','.join('?' * len(keep)), keep)
    con.commit()


def cells(folder: str) -> None:
    """Tell nova's API database where its two cells are."""
    con = sqlite3.connect(f'{folder}/nova_api.sqlite')
    if con.execute('SELECT count(*) FROM cell_mappings').fetchone()[0] == 0:
        for ident, name, transport in ((str(uuid.UUID(int=0)), 'cell0', 'none:///'), (str(uuid.uuid4()), 'cell1', 'fake://')):
            con.execute('INSERT INTO cell_mappings (uuid, name, transport_url, database_connection, disabled)'
                        ' VALUES (?, ?, ?, ?, 0)', (ident, name, transport, f'sqlite:///{folder}/nova_{name}.sqlite'))
        con.commit()


def wal(*files: str) -> None:
    for name in files:
        con = sqlite3.connect(name)
        con.execute('PRAGMA journal_mode=WAL')
        con.close()


def glance(conf: str) -> None:
    sys.argv = ['glance-api', '--config-file', conf]
    from glance.cmd.api import main
    main()


def nova(conf_file: str, ready: str) -> None:
    """API, scheduler, conductor and compute in one process: with oslo.messaging's
    in-process transport they need no message broker."""
    sys.argv = ['nova', '--config-file', conf_file]
    import nova.monkey_patch  # noqa: F401
    import shlex
    import time
    import eventlet
    import os_vif
    from oslo_log import log as logging
    from oslo_privsep import priv_context
    from oslo_service import service as oslo_service
    import nova.conf
    from nova import config, context, exception, objects, service, utils
    from nova.compute import rpcapi as compute_rpcapi
    from nova.conductor import rpcapi as conductor_rpcapi
    from nova.objects import host_mapping
    from nova.scheduler import rpcapi as scheduler_rpcapi
    from nova.virt import fake, images

    conf = nova.conf.CONF
    config.parse_args(sys.argv)
    logging.setup(conf, 'nova')
    objects.register_all()
    objects.Service.enable_min_version_cache()
    priv_context.init(root_helper=shlex.split(utils.get_root_helper()))
    os_vif.initialize()

    class FetchingDriver(fake.SmallFakeDriver):
        """A fake hypervisor that does get the image from glance, like real ones."""

        def spawn(self, context: Any, instance: Any, image_meta: Any, *args: Any, **kwargs: Any) -> None:
            if instance.image_ref:
                path = os.path.join(conf.instances_path, instance.uuid)
                images.fetch(context, instance.image_ref, path, instance.trusted_certs)
                os.remove(path)
            return super().spawn(context, instance, image_meta, *args, **kwargs)

    fake.FetchingDriver = FetchingDriver

    launcher = oslo_service.ServiceLauncher(conf)
    for binary, topic in (('nova-conductor', conductor_rpcapi.RPC_TOPIC),
                          ('nova-scheduler', scheduler_rpcapi.RPC_TOPIC),
                          ('nova-compute', compute_rpcapi.RPC_TOPIC)):
        launcher.launch_service(service.Service.create(binary=binary, topic=topic))
    launcher.launch_service(service.WSGIService('osapi_compute'))

    def finish() -> None:
        admin = context.get_admin_context()
        for name, ram, disk, cpus in (('m1.tiny', 64, 1, 1), ('m1.small', 512, 1, 1)):
            try:
                objects.Flavor(admin, name=name, memory_mb=ram, root_gb=disk, vcpus=cpus, flavorid=name,
                               ephemeral_gb=0, swap=0, rxtx_factor=1.0, is_public=True, disabled=False,
                               extra_specs={}, projects=[]).create()
            except (exception.FlavorExists, exception.FlavorIdExists):
                pass
        while True:
            try:
                host_mapping.discover_hosts(admin)
                objects.HostMapping.get_by_host(admin, conf.host)
                from nova.scheduler.client import report
                if report.report_client_singleton().get_providers_in_tree(
                        admin, objects.ComputeNode.get_first_node_by_host_for_old_compat(admin, conf.host).uuid):
                    open(ready, 'w').close()
                    return
            except Exception as error:
                print('not ready yet:', error, file=sys.stderr)
            time.sleep(0.3)

    eventlet.spawn(finish)
    launcher.wait()


def netstub(address: str, port: str) -> None:
    """The little of neutron that nova asks for when servers have no network."""
    from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

    class Handler(BaseHTTPRequestHandler):
        protocol_version = 'HTTP/1.1'

        def do_GET(self) -> None:
            what = self.path.split('?')[0].rstrip('/').split('/')[-1].replace('-', '_')
            body = json.dumps({what: []} if what not in ('', 'v2.0') else {'versions': []}).encode()
            self.send_response(200)
            self.send_header('Content-Type', 'application/json')
            self.send_header('Content-Length', str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    ThreadingHTTPServer((address, int(port)), Handler).serve_forever()


if __name__ == '__main__':
    command, arguments = sys.argv[1], sys.argv[2:]
    globals()[command](*arguments)
