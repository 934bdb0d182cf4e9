"""Builds and tests graftd on other systems than this one."""
