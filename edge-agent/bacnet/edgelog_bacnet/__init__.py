"""Reads BACnet/IP devices and posts their values to an edgelog agent."""
