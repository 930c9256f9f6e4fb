"""The only file that uses bacpypes3. It sends Who-Is, ReadProperty and ReadPropertyMultiple, and nothing else."""

import asyncio
import fcntl
import functools
import ipaddress
import logging
import socket
import struct
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Any, NamedTuple

from bacpypes3 import apdu
from bacpypes3.app import Application
from bacpypes3.appservice import ApplicationServiceAccessPoint
from bacpypes3.basetypes import EngineeringUnits, PropertyReference, ReadAccessSpecification
from bacpypes3.comm import Server, bind
from bacpypes3.ipv4.bvll import BVLLCodec
from bacpypes3.ipv4.service import BIPNormal
from bacpypes3.netservice import NetworkServiceAccessPoint, NetworkServiceElement
from bacpypes3.pdu import PDU, Address, GlobalBroadcast, IPv4Address
from bacpypes3.primitivedata import ObjectIdentifier, TagClass, TagNumber
from bacpypes3.settings import settings

from .bbmd import Bbmd, Endpoint
from .points import BACNET_PORT, ObjectId
from .readings import Refused

log = logging.getLogger(__name__)
APDU_BYTES_MAX = 1476
TIMEOUT_SECONDS, RETRIES = 3, 2  # the timeout is the standard's default
ANSWERS_MAX = 65_536  # devices that one search remembers
UTF_8, WITH_CODE_PAGE = b'\x00', b'\x01'  # character sets; the second is "IBM/Microsoft DBCS"
PLAIN_TYPES: tuple[type, ...] = (float, int, str, list)  # the values of bacpypes3 derive from these
FLOAT_SCALE, INTEGER_SCALE = 0, 1  # the context tags of BACnetScale
SIOCGIFFLAGS, IFF_UP_AND_BROADCAST = 0x8913, 0x3
RTM_NEWADDR, RTM_GETADDR, NLM_F_REQUEST_AND_DUMP, IFA_ADDRESS = 20, 22, 0x301, 1
# Files of points, events and model.py have these names for units that bacpypes3 spells otherwise.
UNIT_NAMES = {
    63: 'degrees-kelvin',
    121: 'delta-degrees-kelvin',
    122: 'kilohms',
    123: 'megohms',
    127: 'joules-per-degree-kelvin',
    128: 'joules-per-kilogram-degree-kelvin',
    141: 'watts-per-square-meter-degree-kelvin',
    151: 'kilojoules-per-degree-kelvin',
    152: 'megajoules-per-degree-kelvin',
    176: 'volts-per-degree-kelvin',
    181: 'degrees-kelvin-per-hour',
    182: 'degrees-kelvin-per-minute',
    189: 'watts-per-meter-per-degree-kelvin',
    190: 'micro-siemens',
    232: 'decibelsA',
    234: 'pH',
    236: 'minutes-per-degree-kelvin',
    237: 'ohm-meter-per-square-meter',
    245: 'volts-square-hours',
    247: 'joules-per-hours',
}


class Property(NamedTuple):
    object: ObjectId
    name: str
    position: int | None = None  # in an array


class NoAnswer(Exception):
    """The device has answered none of the tries."""


def own_networks() -> Iterator[tuple[int, ipaddress.IPv4Network]]:
    """Yields the interface's index and the network of each IPv4 address. Only netlink tells an interface's second address,
    and a building's controls are often on such a second subnet."""
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, socket.NETLINK_ROUTE) as kernel:
        kernel.send(struct.pack('IHH8xB7x', 24, RTM_GETADDR, NLM_F_REQUEST_AND_DUMP, socket.AF_INET))
        while messages := kernel.recv(65_536):
            while messages:
                length, kind = struct.unpack_from('IH', messages)
                if kind != RTM_NEWADDR:  # the end of the list
                    return
                prefix, index, attribute, address = struct.unpack_from('17xB2xI2xH4s', messages)
                if attribute == IFA_ADDRESS:  # Linux puts it first
                    yield index, ipaddress.IPv4Network((address, prefix), strict=False)
                messages = messages[length:]


def broadcast_addresses(interface: str) -> list[str]:
    """Returns the broadcast address of each IPv4 network of this machine, or only those of one interface."""
    found = []
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
        for index, network in own_networks():
            with suppress(OSError):  # the interface is gone
                name = socket.if_indextoname(index)
                flags = struct.unpack_from('H', fcntl.ioctl(probe, SIOCGIFFLAGS, struct.pack('40s', name.encode())), 16)[0]
                if interface in ('', name) and flags & IFF_UP_AND_BROADCAST == IFF_UP_AND_BROADCAST:
                    found.append(str(network.broadcast_address))
    return list(dict.fromkeys(found))


def unit_name(number: object) -> str:
    return UNIT_NAMES.get(number, str(EngineeringUnits(number))) if isinstance(number, int) else ''


def shortest_float32(value: float) -> float:
    """Returns 21.3 for the 21.299999237060547 that a device's 21.3 is as a double."""
    for digits in range(6, 10):
        with suppress(OverflowError):
            if struct.pack('f', short := float(f'{value:.{digits}g}')) == struct.pack('f', value):
                return short
    return value


@functools.cache
def suggest_charset(encoding: str) -> None:
    log.warning(
        'a device sends names that are not %s, so some of their characters became U+FFFD; '
        'name their encoding, as in --charset gb18030',
        encoding,
    )


def mislabelled_text(data: bytes, charset: str) -> str:
    """Many devices call their text UTF-8, and send it in the code page of the tool that has set them up."""
    text = data.decode(charset or 'utf-8', errors='replace')
    if '\ufffd' in text:
        suggest_charset(charset or 'UTF-8')
    return text


def tag_value(tag: Any, charset: str) -> object:
    if tag.tag_number == TagNumber.characterString and tag.tag_data[:1] == UTF_8:
        return mislabelled_text(bytes(tag.tag_data[1:]), charset)
    if tag.tag_number == TagNumber.characterString and tag.tag_data[:1] == WITH_CODE_PAGE:  # bacpypes3 misreads these
        return bytes(tag.tag_data[3:]).decode(f'cp{int.from_bytes(tag.tag_data[1:3])}', errors='replace')
    value = tag.app_to_object()
    if tag.tag_number == TagNumber.real:
        return shortest_float32(float(value))
    if tag.tag_number == TagNumber.objectIdentifier:
        return ObjectId(str(value[0]), int(value[1]))
    return next((plain(value) for plain in PLAIN_TYPES if isinstance(value, plain)), None)


def scale_value(tag: Any) -> object:
    """Returns an accumulator's Scale as it was sent: a factor as float, or a power of ten as int."""
    if tag.tag_class == TagClass.application:
        return tag_value(tag, '')
    data = bytes(tag.tag_data)
    if tag.tag_number == FLOAT_SCALE:
        return shortest_float32(struct.unpack('>f', data)[0])
    return int.from_bytes(data, signed=True) if tag.tag_number == INTEGER_SCALE and data else Refused('unreadable')


def property_value(name: str, encoded: Any, charset: str) -> object:
    """Decodes by the tags that the device has sent, since many devices use other types than the standard says."""
    try:
        if name == 'scale':
            values = [scale_value(tag) for tag in encoded.tagList if tag.tag_class in (TagClass.application, TagClass.context)]
        else:
            values = [tag_value(tag, charset) for tag in encoded.tagList if tag.tag_class == TagClass.application]
    except Exception:  # bacpypes3 raises many kinds for malformed values
        return Refused('unreadable')
    return values[0] if len(values) == 1 else values


def ip_and_port(station: Any) -> tuple[str, int]:
    return socket.inet_ntoa(station.addrAddr[:4]), int.from_bytes(station.addrAddr[4:])


def address_text(source: Any) -> str:
    ip, port = ip_and_port(source.addrRoute if source.is_remotestation else source)
    if not source.is_remotestation:
        return f'{ip}:{port}'
    station = source.addrAddr[0] if len(source.addrAddr) == 1 else f'0x{source.addrAddr.hex()}'
    return f'{source.addrNet}:{station}@{ip}:{port}'


class Port(Server):  # type: ignore[misc]
    """One UDP socket for all interfaces. The library's own needs an interface's address, and shares its port with other
    programs, which would then get some of our answers."""

    def __init__(self, interface: str, bbmds: Sequence[str]) -> None:
        super().__init__()
        self.interface = interface
        self.bbmds = [Bbmd(address, self.send) for address in dict.fromkeys(bbmds)]
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
        self.socket.setblocking(False)
        try:
            self.socket.bind(('', BACNET_PORT))
        except OSError:
            self.socket.bind(('', 0))
            log.warning(
                'another program has UDP port %d, so devices that answer a search by broadcast are not found; '
                'stop it, or give their addresses',
                BACNET_PORT,
            )
        self.receiver = asyncio.create_task(self.receive())

    async def receive(self) -> None:
        while True:
            try:
                data, sender = await asyncio.get_running_loop().sock_recvfrom(self.socket, 2048)
                if not any(bbmd.receive(data, sender) for bbmd in self.bbmds):
                    await self.response(PDU(data, source=IPv4Address(sender), destination=IPv4Address('0.0.0.0')))
            except Exception as error:  # whatever others send must not end the reading
                log.debug('ignored a packet: %r', error)

    def send(self, packet: bytes, target: Endpoint) -> None:
        with suppress(OSError):  # to the caller, a network that is down is a device that does not answer
            self.socket.sendto(packet, target)

    async def indication(self, pdu: Any) -> None:
        packet = bytes(pdu.pduData)
        if not pdu.pduDestination.is_localbroadcast:
            self.send(packet, ip_and_port(pdu.pduDestination))
            return
        for address in broadcast_addresses(self.interface):
            self.send(packet, (address, BACNET_PORT))
        for bbmd in self.bbmds:
            bbmd.distribute(packet)


class Client(Application):  # type: ignore[misc]
    """It is no device itself, and answers no request."""

    def __init__(self) -> None:
        super().__init__()
        self.searches: list[set[tuple[int, str]]] = []

    async def indication(self, request: Any) -> None:
        if isinstance(request, apdu.IAmRequest):
            for found in self.searches:
                if len(found) < ANSWERS_MAX:
                    found.add((int(request.iAmDeviceIdentifier[1]), address_text(request.pduSource)))


class Network:
    """Must be made inside the running event loop."""

    def __init__(self, interface: str, bbmds: Sequence[str] = (), charset: str = '') -> None:
        settings.route_aware = True  # an address names its router, so nobody has to ask for it by broadcast
        self.client = Client()
        self.port = Port(interface, bbmds)
        self.charset = charset
        self.renewals: list[asyncio.Task[None]] = []
        transactions = ApplicationServiceAccessPoint(device_info_cache=self.client.device_info_cache)
        routing, link = NetworkServiceAccessPoint(), BIPNormal()
        transactions.apduTimeout, transactions.numberOfApduRetries = TIMEOUT_SECONDS * 1000, RETRIES
        transactions.maxApduLengthAccepted = APDU_BYTES_MAX
        NetworkServiceElement._startup_disabled = True
        bind(NetworkServiceElement(), routing)
        bind(self.client, transactions, routing)
        bind(link, BVLLCodec(), self.port)
        routing.bind(link, address=IPv4Address(('0.0.0.0', self.port.socket.getsockname()[1])))

    async def register(self) -> bool:
        """Registers at each BBMD, and keeps doing so. Returns whether all of them have accepted."""
        accepted = await asyncio.gather(*(bbmd.register() for bbmd in self.port.bbmds))
        self.renewals = [asyncio.create_task(bbmd.renew_forever()) for bbmd in self.port.bbmds]
        return all(accepted)

    async def search(self, seconds: float, addresses: Sequence[str] = (), device_id: int | None = None) -> set[tuple[int, str]]:
        """Asks at these addresses, or else by broadcast. Returns the id and the address of each device that has answered."""
        found: set[tuple[int, str]] = set()
        self.client.searches.append(found)
        limits = (
            {} if device_id is None else {'deviceInstanceRangeLowLimit': device_id, 'deviceInstanceRangeHighLimit': device_id}
        )
        # A router passes a global broadcast on to the devices behind it.
        targets = [Address(one) if '@' in one else GlobalBroadcast(route=Address(one)) for one in addresses]
        try:
            for _ in range(2):  # answers get lost when many devices send them at once
                for target in targets or [GlobalBroadcast()]:
                    self.client.request(apdu.WhoIsRequest(destination=target, **limits))
                await asyncio.sleep(seconds / 2)
        finally:
            self.client.searches = [other for other in self.client.searches if other is not found]
        return {one for one in found if device_id in (None, one[0])}

    async def ask(self, request: Any) -> Any:
        try:
            # In Python 3.11, asyncio.wait_for would swallow a stop that comes together with the answer.
            async with asyncio.timeout(TIMEOUT_SECONDS * (RETRIES + 3)):
                return await self.client.request(request)
        except TimeoutError:
            raise NoAnswer from None
        except apdu.ErrorRejectAbortNack as error:
            reason = str(error.reason)
            # bacpypes3 aborts a request with this reason after its last try. With apduSrv, the abort is the device's answer.
            if reason == 'tsm-timeout' and not error.apduSrv:
                raise NoAnswer from None
            return Refused(reason)

    async def read(self, address: str, wanted: Property) -> object:
        """Returns the value, or Refused. Raises NoAnswer."""
        answer = await self.ask(
            apdu.ReadPropertyRequest(
                objectIdentifier=ObjectIdentifier(tuple(wanted.object)),
                propertyIdentifier=wanted.name,
                propertyArrayIndex=wanted.position,
                destination=Address(address),
            )
        )
        if isinstance(answer, apdu.ReadPropertyACK) and str(answer.propertyIdentifier) == wanted.name:
            return property_value(wanted.name, answer.propertyValue, self.charset)
        return answer if isinstance(answer, Refused) else Refused('unreadable')

    async def read_multiple(self, address: str, wanted: Sequence[Property]) -> dict[Property, object] | Refused:
        """Returns a value or Refused for each property, or Refused for the whole request. Raises NoAnswer."""
        by_object: dict[ObjectId, list[Any]] = {}
        for one in wanted:
            by_object.setdefault(one.object, []).append(
                PropertyReference(propertyIdentifier=one.name, propertyArrayIndex=one.position)
            )
        answer = await self.ask(
            apdu.ReadPropertyMultipleRequest(
                destination=Address(address),
                listOfReadAccessSpecifications=[
                    ReadAccessSpecification(objectIdentifier=ObjectIdentifier(tuple(one)), listOfPropertyReferences=references)
                    for one, references in by_object.items()
                ],
            )
        )
        if not isinstance(answer, apdu.ReadPropertyMultipleACK):
            return answer if isinstance(answer, Refused) else Refused('unreadable')
        values: dict[Property, object] = {}
        for result in answer.listOfReadAccessResults:
            object_id = ObjectId(str(result.objectIdentifier[0]), int(result.objectIdentifier[1]))
            for one in result.listOfResults or ():
                name, error = str(one.propertyIdentifier), one.readResult.propertyAccessError
                values[Property(object_id, name, one.propertyArrayIndex)] = (
                    property_value(name, one.readResult.propertyValue, self.charset)
                    if error is None
                    else Refused(str(error.errorCode))
                )
        return values if all(one in values for one in wanted) else Refused('incomplete-answer')
