# What `cmake --install` adds to the programs. The folders keep their places, so that deploy/demo.py runs from either copy.
set(share share/edgelog)
install(DIRECTORY deploy setup DESTINATION ${share} USE_SOURCE_PERMISSIONS PATTERN __pycache__ EXCLUDE PATTERN systemd EXCLUDE
  PATTERN portable EXCLUDE)
install(DIRECTORY examples DESTINATION ${share} USE_SOURCE_PERMISSIONS PATTERN CMakeLists.txt EXCLUDE PATTERN __pycache__ EXCLUDE)
install(DIRECTORY firmware-sim/profiles DESTINATION ${share}/firmware-sim)
install(DIRECTORY edge-agent/mappings DESTINATION ${share} FILES_MATCHING PATTERN *.toml)
install(DIRECTORY deploy/systemd/ DESTINATION lib/systemd/system FILES_MATCHING PATTERN *.service PATTERN *.timer)
install(DIRECTORY docs DESTINATION share/doc/edgelog)
# The manual links to the changelog, and to the exact rules beside the code.
file(GLOB pages RELATIVE ${PROJECT_SOURCE_DIR} *.md)
file(GLOB_RECURSE rules RELATIVE ${PROJECT_SOURCE_DIR} cli/*.md cloud-broker/*.md connect/*.md console/*.md deploy/*.md
  edge-agent/*.md enrol/*.md erase/*.md examples/*.md lake/*.md streams/*.md watch/*.md)
foreach(page ${pages} ${rules})
  cmake_path(GET page PARENT_PATH folder)
  install(FILES ${page} DESTINATION share/doc/edgelog/${folder} OPTIONAL)
endforeach()
install(FILES deploy/systemd/edgelog-server.conf DESTINATION lib/sysusers.d)
# Where `edgelog setup` looks for its script.
install(CODE [[
  set(libexec $ENV{DESTDIR}${CMAKE_INSTALL_PREFIX}/libexec/edgelog)
  file(MAKE_DIRECTORY ${libexec})
  file(CREATE_LINK ../../share/edgelog/setup/main.py ${libexec}/edgelog-setup SYMBOLIC)
]])
